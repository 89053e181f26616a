"""Keeps waits short, and enforces the constraints between fields that a schema cannot express."""

import schemathesis


@schemathesis.hook
def before_call(context, case, kwargs):
    at_most(case.query, "block_ms", 10)
    query = case.query or {}
    if len(str(query.get("key", ""))) > 4096:
        query["key"] = query["key"][:4096]  # must fit in the header when percent-encoded
    if "since" in query and "incarnation" not in query:
        del query["since"]
    if isinstance(case.body, dict):
        at_most(case.body, "wait_ms", 10)
        at_most(case.body, "timeout_ms", 10)
        at_most(case.body, "permits", case.body.get("limit"))
        at_most(case.body, "early_ms", case.body.get("ttl_ms") or 10000)
        is_acquire = case.operation.path == "/v1/locks/{name}/acquire"
        if is_acquire and case.meta.generation.mode.is_positive:
            keep_one_kind_of_acquire(case.body)


def keep_one_kind_of_acquire(body):
    """An acquire is for a tick, for a period or for no job, and each excludes some fields."""
    if "tick" in body:
        excluded = ["period_ms", "age_ms", "mode", "at_least_ms", "reentrant"]
    elif "period_ms" in body:
        excluded = ["mode", "at_least_ms", "reentrant"]
    else:
        excluded = ["keep_ms"]
    for name in excluded:
        body.pop(name, None)


def at_most(fields, name, limit):
    try:
        if float(fields[name]) > limit:
            fields[name] = limit
    except (KeyError, TypeError, ValueError):
        pass  # missing, or deliberately invalid
