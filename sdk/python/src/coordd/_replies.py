"""What the replies to the package's commands mean."""

import json
from collections.abc import Container

from ._errors import CoorddError, LockBusy, Misconfigured, ReplyError, Unavailable
from ._resp import Push, Reply

Form = dict[str, type]

RENEWAL: Form = {"losses_total": int, "now_ms": int, "deadline_ms": int}
SESSION: Form = {"session": str, "secret": str, "now_ms": int, "deadline_ms": int}
GRANT: Form = {"token": int}
LIMITED_GRANT: Form = {"token": int, "until_ms": int}
JOB_GRANT: Form = {"began_ms": int}
PLACE: Form = {"queued": int, "waiter": str}
INFO: Form = {"state": str, "token": int, "holders": list}
HOLDER: Form = {"client": str, "token": int, "meta": str}
POOL: Form = {"incarnation": str, "partitions": int}
ASSIGNMENT: Form = {"state": str, "owned": list, "draining": list}

NODE_CODES = ("LOADING", "BUSY", "NOAUTH")  # another node or a new login may not give these
LIMIT_CODES = ("QUOTA", "LIMIT", "OOM")


def has_form(reply: Reply, form: Form) -> bool:
    if not isinstance(reply, dict):
        return False
    for name, kind in form.items():  # noqa: SIM110 - all takes twice as long
        if not isinstance(reply.get(name), kind):
            return False
    return True


def as_error(reply: Reply) -> ReplyError:
    """Returns the error for a reply that has none of the forms of its command."""
    return reply if isinstance(reply, ReplyError) else ReplyError("ERR unexpected reply")


def subject_of(push: Push) -> str:
    """Returns what a push is about, such as a waiter ID, or an empty string for an unknown push."""
    match push:
        case ["granted" | "refused", _, str(waiter), _]:
            return waiter
        case ["sync" | "pool" as kind, str(pool), _]:
            return f"{kind} {pool}"
    return ""


def outcome_of(push: Push) -> Reply:
    """Returns the grant or the error in a push that ends a wait."""
    return push[3] if push[0] == "granted" else ReplyError(str(push[3]))


def refusal(problem: str, error: ReplyError) -> CoorddError:
    """Returns the caller's error for a reply that a repetition would not change soon."""
    return (Unavailable if error.code in LIMIT_CODES else Misconfigured)(f"{problem}: {error}")


def other_count_error(pool: str, actual: int, given: int) -> Misconfigured:
    return Misconfigured(f"the pool {pool!r} has {actual} partitions in the cluster, not {given}")


def split_details(error: str) -> tuple[str, dict[str, Reply]]:
    """Returns the sentence of an error, and the fields of the JSON object that may follow it."""
    # A name in the sentence may look like the start of the object, so the search is from the end.
    # A match inside the object is the end of a string, and is no valid JSON.
    start = len(error)
    while (start := error.rfind(' {"', 0, start)) >= 0:
        try:
            return error[:start], json.loads(error[start:])
        except ValueError, RecursionError:
            continue
    return error, {}


def busy_error(names: str, reply: str, own_sessions: Container[str]) -> LockBusy:
    sentence, details = split_details(reply)
    name = repr(details["name"]) if "name" in details else names
    if holder := details.get("client") or details.get("holder"):
        if str(details.get("session")) in own_sessions:
            who = f"another call of this Locker, in {holder}; locks are not reentrant"
            return LockBusy(f"the lock {name} is held by {who}", holder)
        return LockBusy(f"the lock {name} is held by {holder}", holder)
    return LockBusy(f"the lock {name} is taken: {sentence}")
