package io.github.coordd;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.Utf8Entry;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Checks the references between the top-level classes, as the compiler has recorded them. */
class StructureTest {
  private static final Pattern CLASS = Pattern.compile("io/github/coordd/([\\w-]+)");
  private static final Map<String, Set<String>> USES = new TreeMap<>();

  @BeforeAll
  static void readClasses() throws Exception {
    Path folder = Path.of(Locker.class.getResource("Locker.class").toURI()).getParent();
    try (var files = Files.newDirectoryStream(folder, "*.class")) {
      for (Path file : files) {
        String name = file.getFileName().toString().split("[$.]")[0];
        Set<String> used = USES.computeIfAbsent(name, _ -> new HashSet<>());
        for (var entry : ClassFile.of().parse(file).constantPool()) {
          if (entry instanceof Utf8Entry text) {
            CLASS.matcher(text.stringValue()).results().forEach(match -> used.add(match.group(1)));
          }
        }
        used.remove(name);
      }
    }
    USES.get("Locker").remove("FakeLocker"); // A sealed class has to name its subclass.
  }

  @Test
  void noClassUsesOneThatUsesIt() {
    assertTrue(USES.get("Session").contains("Engine"), USES.toString());
    Set<String> checked = new HashSet<>();
    USES.keySet().forEach(name -> visit(name, new ArrayList<>(), checked));
  }

  @Test
  void engineAndPipelineKnowNoKindOfCall() throws Exception {
    for (String user : List.of("Engine", "Pipeline")) {
      for (String name : USES.get(user)) {
        Class<?> used = Class.forName("io.github.coordd." + name);
        assertEquals(used == Call.class, Call.class.isAssignableFrom(used), user + " uses " + name);
      }
    }
  }

  private static void visit(String name, List<String> path, Set<String> checked) {
    assertFalse(path.contains(name), () -> path + " leads back to " + name);
    if (checked.add(name)) {
      path.add(name);
      USES.get(name).forEach(used -> visit(used, path, checked));
      path.removeLast();
    }
  }
}
