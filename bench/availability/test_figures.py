"""Tests how the availability benchmark judges requests."""

import unittest
from typing import Optional

from figures import Outage, Request, summarize, wrong_sums


def request(sent: float, done: float, count: Optional[int] = 1, entity: str = "a") -> Request:
    return Request(0, entity, True, sent, done, count, "" if count else "503", "n1")


class FiguresTest(unittest.TestCase):
    def test_quick_failures_add_up_to_one_pause(self) -> None:
        failures = [request(x, x + 0.1, None) for x in range(3)]
        self.assertEqual(summarize(failures, 0)["longest_pause_s"], 2.1)
        self.assertEqual(summarize(failures + [request(3, 3.1)], 0)["longest_pause_s"], 2.2)

    def test_overlapping_pauses_count_once(self) -> None:
        requests = [request(0, 2), request(1, 3, entity="b"), request(4, 4.1), request(5, 6)]
        self.assertEqual(summarize(requests, 0)["pauses_s"], [[0, 3], [5, 6]])

    def test_a_pause_counts_from_the_origin(self) -> None:
        self.assertEqual(summarize([request(0, 5)], 4)["longest_pause_s"], 1)

    def test_an_outage_excuses_only_what_the_failed_process_got(self) -> None:
        outage, refused = Outage("n1", 2, 4), request(3, 3)
        refused.termination = "SC"
        self.assertTrue(outage.covers(request(1, 3)))
        self.assertFalse(any(map(outage.covers, [request(0, 1), request(5, 6), refused])))
        self.assertFalse(Outage("n2", 2, 4).covers(request(1, 3)))

    def test_only_a_failed_request_may_be_missing_from_a_sum(self) -> None:
        requests = [request(0, 0, count) for count in (1, 2, None)]
        self.assertEqual([x for x in range(6) if not any(wrong_sums(requests, {"a": x}))], [2, 3])

    def test_a_failed_request_does_not_hide_a_lost_update(self) -> None:
        self.assertTrue(any(wrong_sums([request(0, 0, count) for count in (1, 1, None)], {"a": 2})))


if __name__ == "__main__":
    unittest.main()
