"""The rules by which jobs.py compares two results: python3 -B tests/released/test_jobs.py"""

import unittest

from jobs import (
    Release,
    differences,
    judge,
    normalized,
    places,
    upgrade_steps,
    upgraded,
    without_news,
)

SILENT = {"code": "NODE_SILENT", "degrades": True}
HEALTHY = {"verdict": "healthy"}
DEGRADED = {"verdict": "degraded", "problems": [SILENT]}
RELEASE = Release(set(places("status", DEGRADED)), has_code=lambda code: code == "NODE_SILENT")

FOUND = {"job.1.status": "1 became 0"}
BREAK = {"step": "`doctor` exits with 0", "differences": FOUND}
CHANGELOG = """# Changelog
## Unreleased
### Upgrade steps
- `doctor` exits
  with 0.
### New
- A new flag.
## 0.1.0
### Upgrade steps
- An old step.
"""


def changed_paths(old, new):
    return list(dict(differences("job", old, without_news(RELEASE, "status", new))))


class Differences(unittest.TestCase):
    def test_new_keys_and_new_codes_are_no_difference(self):
        self.assertEqual(changed_paths(HEALTHY, HEALTHY | {"free_bytes": 7}), [])
        self.assertEqual(changed_paths(HEALTHY, HEALTHY | {"problems": [{"code": "NEW"}]}), [])
        self.assertEqual(changed_paths(DEGRADED, DEGRADED | {"problems": [{"code": "NEW"}, SILENT | {"since": 7}]}), [])

    def test_a_known_key_or_code_in_another_situation_is_a_difference(self):
        self.assertEqual(changed_paths(HEALTHY, HEALTHY | {"problems": [SILENT]}), ["job.problems"])
        self.assertEqual(changed_paths(DEGRADED, DEGRADED | {"problems": [SILENT, SILENT]}), ["job.problems"])

    def test_a_lost_key_a_replaced_code_and_another_value_or_type_are_differences(self):
        self.assertEqual(changed_paths(HEALTHY, {}), ["job.verdict"])
        self.assertEqual(changed_paths(HEALTHY, {"verdict": "unknown"}), ["job.verdict"])
        self.assertEqual(changed_paths(DEGRADED, DEGRADED | {"problems": [{"code": "NEW"}]}), ["job.problems"])
        self.assertEqual(changed_paths(DEGRADED, DEGRADED | {"problems": [SILENT | {"degrades": 1}]}), ["job.problems.0.degrades"])

    def test_rows_keep_their_identity_and_sentences_only_their_type(self):
        row_id = "01MBDNKM43F8AZ9Z4AX48SAJWY"
        result = {"id": row_id, "line": 3, "message": "no such host", "hint": None}
        self.assertEqual(normalized(result, {row_id: "row-1"}), {"id": "row-1", "line": 3, "message": "str", "hint": "NoneType"})


class Breaks(unittest.TestCase):
    def assert_refused(self, found, breaks, text):
        self.assertIn(text, "\n".join(judge(found, breaks, upgrade_steps(CHANGELOG))))

    def test_a_difference_needs_an_entry(self):
        self.assertEqual(list(judge(FOUND, [BREAK], upgrade_steps(CHANGELOG))), [])
        self.assert_refused(FOUND, [], "job.1.status: 1 became 0")

    def test_an_entry_needs_an_upgrade_step_of_the_newest_section(self):
        for entry in ({"differences": FOUND}, BREAK | {"step": ""}, {"step": BREAK["step"]}):
            self.assert_refused(FOUND, [entry], "needs `step`")
        for words in ("A new flag", "An old step"):
            self.assert_refused(FOUND, [BREAK | {"step": words}], "lack these words")

    def test_an_entry_covers_only_its_own_values(self):
        self.assert_refused({}, [BREAK], "is stale")
        self.assert_refused({"job.1.status": "1 became 2"}, [BREAK], "job.1.status: 1 became 2")

    def test_an_upgrade_step_changes_only_its_lines(self):
        breaks = [BREAK, {"step": "Add `--yes`", "lines": {"job.2": "import --yes", "other.1": "log"}}]
        self.assertEqual(upgraded("job", ["status", "import"], breaks), ["status", "import --yes"])


if __name__ == "__main__":
    unittest.main()
