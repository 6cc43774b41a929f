"""Compares the picture of a failure of `launcher check` with the log of messages, which the relay writes by itself."""

import collections
import pathlib
import re
import xml.etree.ElementTree

REPLICAS = {f"r{number}" for number in range(1, 6)}
PITCH = 5  # columns from one lane to the next
Message = collections.namedtuple("Message", "sent_s arrives_s sender receiver fate text")
Row = collections.namedtuple("Row", "at_s rounding_s sender receivers text")
LOGGED = re.compile(r"T(\d\d):(\d\d):([\d.]+)Z \w+ (\w+)>(\w+) (?:\((cut|lost|copy|(\d+) ms)\) )?(.*)")
SHORTENED = re.compile(r'\d+ more"|\(\+\d+ bytes\)$|Snapshot="?[1-9]')


def read_messages(logs):
    messages = []
    for path in pathlib.Path(logs).glob("*.messages*"):
        for hours, minutes, seconds, sender, receiver, fate, delay_ms, text in LOGGED.findall(path.read_text(errors="replace")):
            sent_s = 3600 * int(hours) + 60 * int(minutes) + float(seconds)
            messages.append(Message(sent_s, sent_s + int(delay_ms or 0) / 1000, sender, receiver, fate, text))
    return sorted(messages)


def read_rows(explanation):
    """The sender of a row is the lane with a dot, and its receivers are the lanes at which an arrow points."""
    first = re.search(r"^( *)r1 +r2 +r3 +r4 +r5 +you$", explanation, re.MULTILINE)
    rows = []
    for line in explanation.splitlines() if first else []:
        if not (time := re.match(r" *(\d+\.?(\d*)) (m?s) ", line)):
            continue
        unit_s = 1 if time[3] == "s" else 0.001
        columns = {f"r{lane + 1}": len(first[1]) + PITCH * lane for lane in range(len(REPLICAS))}
        sender = next((name for name, column in columns.items() if line[column] in "o●"), None)
        receivers = {name for name, column in columns.items() if line[column - 1] in ">►" or line[column + 1] in "<◄"}
        text = line[len(first[1]) + PITCH * len(REPLICAS) + 1:].strip()
        rows.append(Row(float(time[1]) * unit_s, unit_s / 10 ** len(time[2]) / 2, sender, receivers, text))
    return rows


def names(text):
    return set(re.findall(r"\br\d\b", text))


def groups_after(row, groups):
    """The sets of replicas that the picture shows as connected after this row."""
    if row.text == "the network heals":
        return [REPLICAS]
    if row.text.startswith("the network splits"):
        return [names(group) for group in re.findall(r"\[.*?\]", row.text)]
    if star := re.match(r"(r\d) (?:asks|reaches) (.*)", row.text):
        return [{star[1], other} for other in names(star[2])]
    return groups


class Judge:
    def __init__(self, messages, tolerance_s):
        self.messages, self.tolerance_s = messages, tolerance_s

    def is_at(self, row, at_s):
        return abs(at_s - row.at_s) <= row.rounding_s + self.tolerance_s

    def may_arrive_at(self, row, message):
        """The log has the planned delay of a message. On a busy machine, the timer for that delay is late."""
        is_delayed = message.arrives_s > message.sent_s
        return self.is_at(row, message.arrives_s) or (is_delayed and 0 < row.at_s - message.arrives_s < 10 * self.tolerance_s)

    def between(self, sender, receiver):
        return [message for message in self.messages if (message.sender, message.receiver) == (sender, receiver)]

    def has(self, row, sender, receiver, word=""):
        return any(self.is_at(row, message.sent_s) and word in message.text for message in self.between(sender, receiver))

    def has_copy(self, row, sender, receiver):
        return any(self.is_at(row, message.sent_s) and message.fate == "copy" for message in self.between(sender, receiver))

    def arrivals(self, value, sender, receiver):
        """The messages that were not dropped, and that have the value or may have it in a part that the log leaves out."""
        return [message for message in self.between(sender, receiver)
                if message.fate not in ("cut", "lost") and (value in message.text or SHORTENED.search(message.text))]

    def has_arrived_before(self, row, value, sender, receiver):
        """A delayed message does not count, since its link may have been cut."""
        return any(value in message.text and not message.fate and message.sent_s < row.at_s and not self.is_at(row, message.sent_s)
                   for message in self.between(sender, receiver))

    def faults_of_spread(self, row, value, groups):
        if row.receivers != names(row.text):
            yield "the arrows differ from the text"
        if not row.receivers and not any(self.has(row, row.sender, other) for other in REPLICAS):
            yield "nothing was sent at that time"
        for receiver in row.receivers or REPLICAS:
            if self.has_arrived_before(row, value, row.sender, receiver):
                yield f"it had reached {receiver} earlier"
        for receiver in row.receivers:
            arrivals = [message for message in self.arrivals(value, row.sender, receiver) if self.may_arrive_at(row, message)]
            is_connected = any({row.sender, receiver} <= group for group in groups)
            if not arrivals:
                yield f"it did not reach {receiver} at that time"
            elif not is_connected and not any(message.fate == "copy" for message in arrivals):
                yield f"it crosses a partition to {receiver}"

    def faults(self, row, groups):
        if spread := re.match(r"(\d+) reaches", row.text):
            yield from self.faults_of_spread(row, spread[1], groups)
        elif request := re.match(r"(?:put|get|cas) key \d+.*?(\d*) at (r\d)", row.text):
            if not self.has(row, "client", request[2], request[1]):
                yield "no such request"
        elif reply := re.match(r"(r\d) (?:answers (\d*)|answers|acknowledges|refuses)", row.text):
            if not self.has(row, reply[1], "client", reply[2] or ""):
                yield "no such reply"
        elif late := re.search(r"(r\d) asks .* for votes|of (r\d.*) arrives late", row.text):
            senders = names(late[1] or late[2])
            if not all(any(self.has_copy(row, sender, receiver) for sender in senders) for receiver in row.receivers):
                yield "no such message"
        elif leader := re.fullmatch(r"(r\d) leads", row.text):
            until_s = row.at_s + row.rounding_s + self.tolerance_s
            if not any(message.sender == leader[1] and message.sent_s <= until_s and re.match(r"append |AppendEntries ", message.text)
                       for message in self.messages):
                yield "it had sent no append"


def judge_pictures(junit, tolerance_s):
    """Returns the rows of the pictures in a JUnit report, and a text for each row that the log contradicts.

    The log must show the values of puts. The relay logs a message just before the check records it, and `tolerance_s` allows for
    a delay in between."""
    all_rows, faults = [], []
    for case in xml.etree.ElementTree.parse(junit).iter("testcase"):
        explanation = "".join(case.itertext())
        if not (logs := re.search(r"^  logs +(.*)", explanation, re.MULTILINE)):
            continue
        judge, groups = Judge(read_messages(logs[1]), tolerance_s), [REPLICAS]
        for row in read_rows(explanation):
            faults += [f"{row.at_s} s, {row.text}: {fault}\n{explanation}" for fault in judge.faults(row, groups)]
            groups = groups_after(row, groups)
            all_rows.append(row)
    return all_rows, faults
