// Prints the public names of the built package for sdk/check-names. Each line is one promise, so
// that a new optional parameter or property only adds lines.
import { createRequire } from "node:module";

import ts from "typescript";

import * as imported from "coordd";

const require = createRequire(import.meta.url);
const entry = require.resolve("coordd").replace(/\.js$/, ".d.ts");
const program = ts.createProgram([entry], { strict: true, types: [] });
const checker = program.getTypeChecker();
const isOwn = (declaration) => !declaration.getSourceFile().fileName.includes("/node_modules/");

/** Leaves out the type of a partition's state, which is an optional argument of these types. */
const nameOf = (type) =>
  checker.typeToString(type).replace(/\b(Pool|Partition|PartitionWork|WorkerOptions)<\w+>/g, "$1");

function printSignatures(path, signatures) {
  for (const signature of signatures) {
    console.log(`${path}() returns ${nameOf(signature.getReturnType())}`);
    signature.parameters.forEach((parameter, i) => {
      const type = nameOf(checker.getTypeOfSymbol(parameter));
      const optional = checker.isOptionalParameter(parameter.valueDeclaration) ? "?" : "";
      console.log(`${path}(${i + 1}${optional}): ${type}`);
    });
  }
}

function printMembers(path, type) {
  for (const member of type.getProperties()) {
    if (member.name.startsWith("#") || !member.declarations?.some(isOwn)) continue;
    const name = `${path}.${member.name}${member.flags & ts.SymbolFlags.Optional ? "?" : ""}`;
    const memberType = checker.getTypeOfSymbol(member);
    const signatures = memberType.getCallSignatures();
    if (signatures.length > 0) printSignatures(name, signatures);
    else console.log(`${name}: ${nameOf(memberType)}`);
  }
}

for (const path of Object.keys(require("coordd/package.json").exports)) console.log(`path ${path}`);
for (const name of Object.keys(require("coordd"))) {
  console.log(`require ${name}`);
  if (name in imported) console.log(`import ${name}`);
}
const index = checker.getSymbolAtLocation(program.getSourceFile(entry));
for (const exported of checker.getExportsOfModule(index)) {
  const { name } = exported;
  const symbol =
    exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const [type, value] = [checker.getDeclaredTypeOfSymbol(symbol), checker.getTypeOfSymbol(symbol)];
  console.log(`type ${name}`);
  for (const base of type.getBaseTypes() ?? []) console.log(`${name} extends ${base.symbol.name}`);
  printMembers(name, type);
  printMembers(`static ${name}`, value);
  printSignatures(`new ${name}`, value.getConstructSignatures());
  printSignatures(name, value.getCallSignatures());
}
