"""The direction of the imports among the package's files."""

import ast
import graphlib
from pathlib import Path

import coordd


def imports() -> dict[str, set[str]]:
    """Returns the files that each file imports anywhere, also for types only."""
    paths = {path.stem: path for path in Path(coordd.__file__).parent.glob("*.py")}
    graph: dict[str, set[str]] = {name: set() for name in paths}
    for name, path in paths.items():
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.ImportFrom) and node.level:
                found = [node.module] if node.module else [alias.name for alias in node.names]
                graph[name].update(one if one in paths else "__init__" for one in found)
            elif isinstance(node, ast.Import | ast.ImportFrom):
                assert "coordd" not in ast.unparse(node), f"{name} needs a relative import"
    return graph


def test_no_file_imports_one_that_imports_it() -> None:
    graph = imports()
    order = list(graphlib.TopologicalSorter(graph).static_order())  # raises for a cycle
    assert order.index("_pipeline") < order.index("_engine") < order.index("_acquire")
