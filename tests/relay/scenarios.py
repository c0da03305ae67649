"""What must hold for every message broker. These classes are mixed into a RelayTest."""

import json
import os
import re
import signal
import socket
import ssl
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psycopg
from support import PASSWORD, SLOW, TIMEOUT, certificates, eventually, postgres

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
MISSING = "no JetStream stream|no queue|Unknown topic"


class EveryBroker:
    """Needs take_down(), bring_up(), delete(topic), `deduplicates` and `tls_scheme`."""

    greeting = b""  # what the server sends before the TLS handshake

    def test_a_ca_file_replaces_the_certificates_of_the_system(self):
        folder = certificates()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{folder}/server.pem", f"{folder}/server.key")

        def received_by_server(*options):
            with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as listener:
                listener.settimeout(TIMEOUT)
                url = f"{self.tls_scheme}://app:hunter2@localhost:{listener.getsockname()[1]}"
                pool.submit(self.rowq, *self.relay("--to", url, *options, timeout="3s"), "--dry-run",
                            env={**os.environ, "SSL_CERT_FILE": f"{folder}/ca.pem"})
                with listener.accept()[0] as connection:
                    connection.send(self.greeting)
                    try:
                        with context.wrap_socket(connection, server_side=True) as secure:
                            return secure.recv(1000)
                    except OSError:
                        return b""

        self.assertTrue(received_by_server())
        self.assertFalse(received_by_server("--ca-file", f"{folder}/other-ca.pem"))
        self.expect_failure("value is empty", self.url, "--ca-file", "")

    def test_a_message_has_the_key_headers_and_trace_of_its_job(self):
        self.push("zoë", "a\r\nb", headers=json.dumps({"traceparent": TRACE, "n": 1}))
        self.drain()
        [message] = self.consume(self.topic)
        self.assertEqual(message, (self.topic, "zoë", message.id, {
            "traceparent": TRACE, "n": "1", "rowq-id": message.id, "rowq-key": "zoë", "rowq-kind": self.topic}, b"a\r\nb"))

    def test_headers_that_are_named_like_those_of_rowq_arrive(self):
        own = {"created_at": "yesterday", "kind": "mine"}
        self.push("a", "1", headers=json.dumps({**own, "rowq-key": "b", "rowq-column-kind": "elsewhere"}))
        self.drain()
        [message] = self.consume(self.topic)
        self.assertEqual(message.headers, {
            **own, "rowq-original-rowq-key": "b", "rowq-id": message.id, "rowq-key": "a", "rowq-kind": self.topic})

    def test_a_message_that_is_too_large_is_not_overtaken(self):
        self.expect_rejection("large", payload="x" * 2_000_000)

    def test_events_wait_for_a_destination_that_is_created_after_the_start(self):
        url = self.url.partition("?exchange")[0]  # AMQP can look up a queue, but no binding
        self.delete(self.topic)
        self.expect_failure(f"{self.topic}.*({MISSING})", url, "--topic", self.topic)
        relay = self.start(url=url, topic=self.topic)
        eventually(lambda: re.search(MISSING, relay.problems()))
        self.sql(self.insert_events(0, 30, keys=3))
        eventually(lambda: re.search(MISSING, relay.log.read_text()))
        self.expect_outage(relay, self.topic)
        self.create(self.topic)
        eventually(lambda: self.backlog() == 0 and not relay.problems())
        numbers = [int(body) for body in self.bodies()]
        for key in range(3):
            self.assertEqual([n for n in numbers if n % 3 == key], list(range(key, 30, 3)))
        self.rowq("relay", "--dry-run", "--to", url, "--topic", self.topic)

    def test_events_wait_for_a_destination_that_was_deleted(self):
        other = self.topic + "other"
        self.create(other)
        relay = self.start()
        self.push("a", "a0", other)
        eventually(lambda: self.backlog() == 0)
        self.delete(other)
        self.expect_waiting(relay, other, MISSING, lambda: self.create(other))

    def test_check_looks_for_the_destinations_of_waiting_events(self):
        self.create(self.topic + "other")
        self.push("a", "fine", self.topic + "other")
        self.push("b", "waits")
        self.delete(self.topic)
        self.expect_failure(f'to topic "{self.topic}": [^;]*$', self.url.partition("?exchange")[0], "--topic", "{kind}")

    def test_events_wait_if_the_template_makes_every_topic_invalid(self):
        template = "x" * 1000 + "{kind}"
        self.push("a", "waits")
        self.expect_failure("change the relay's topic", self.url, "--topic", template)
        self.expect_outage(self.start(topic=template), "change the relay's topic")

    def test_a_lower_id_that_commits_late_is_sent(self):
        self.start()
        with psycopg.connect(self.db) as late:
            late.execute(self.insert_events(1, 1, keys=1))
            self.sql(self.insert_events(2, 1, keys=1))
            eventually(lambda: self.backlog() == 0)
        eventually(lambda: self.backlog() == 0)
        self.assertEqual([int(body) for body in self.bodies()], [2, 1])

    def test_an_outbox_of_debezium_works_after_adopt(self):
        topic = f"outbox.event.{self.topic}"
        self.create(topic)
        for table, sequence in ("plain", ""), ("ordered", ", position bigserial"):
            self.sql(f"""CREATE TABLE {table} (id uuid PRIMARY KEY, aggregatetype varchar(255) NOT NULL,
                aggregateid varchar(255) NOT NULL, type varchar(255) NOT NULL, payload jsonb{sequence});
                INSERT INTO {table} SELECT gen_random_uuid(), '{self.topic}', '{table}', 'Paid', to_jsonb(n)
                FROM generate_series(1, 20) n""")
            ids = [row[0] for row in self.sql(f"SELECT id::text FROM {table} ORDER BY payload")]
            description = re.sub(r"(?m)^(question\.ack|rowq:).*", "", self.rowq("adopt", table).stdout)
            config = self.file("rowq.toml", f'{description}\n[[relay]]\ntable = "{table}"\nto = "{self.url}"')
            log = self.rowq("--config", config, "relay", "--drain").stdout
            self.assertEqual("random order" in log, not sequence)
            found = [message for message in self.consume(topic) if message.key == table]
            self.assertEqual([(message.headers["id"], message.headers["type"]) for message in found],
                             [(one, "Paid") for one in (ids if sequence else sorted(ids))])

    def test_an_outage_uses_no_attempt_and_is_explained(self):
        relay = self.start(timeout="2s")
        eventually(lambda: not relay.problems())
        self.take_down()
        try:
            self.push("a", "waits")
            self.expect_outage(relay, "is unavailable")
        finally:
            self.bring_up()
        eventually(lambda: self.backlog() == 0 and not relay.problems())
        self.assertEqual(set(self.bodies()), {"waits"})

    def test_two_relays_keep_every_event_in_order_through_crashes(self):
        relays = [self.start(lease="3s") for _ in range(2)]

        def kill_relay():
            relays.pop(0).kill()
            relays.append(self.start(lease="3s"))

        def crash_broker():
            self.take_down()
            self.bring_up()

        faults = [kill_relay, crash_broker, kill_relay, postgres().crash, kill_relay] * (2 if SLOW else 1)
        size = 10_000 if SLOW else 3_000
        for step, fault in enumerate(faults):
            self.sql(f"BEGIN; {self.insert_events(-100, 100)}; ROLLBACK")
            self.sql(self.insert_events(step * size, size))
            eventually(lambda: self.backlog() < size)
            fault()
            eventually(lambda: not any(relay.problems() for relay in relays))
        eventually(lambda: self.backlog() == 0)

        messages = self.consume(self.topic)
        total = len(faults) * size
        first_deliveries = {}
        for key, number in dict.fromkeys((message.key, int(message.body)) for message in messages):
            first_deliveries.setdefault(key, []).append(number)
        self.assertEqual(len(first_deliveries), 1000)
        for key, numbers in first_deliveries.items():
            self.assertEqual(numbers, list(range(int(key), total, 1000)))
        self.assertEqual(len({message.id for message in messages}), total)
        if self.deduplicates:
            self.assertEqual(len(messages), total)


class RealServer(EveryBroker):
    """Needs purge(topic), `server`, and `tls_url`, where the user app needs a client certificate and
    PASSWORD, and may not publish to the topic "forbidden"."""

    def take_down(self):
        self.server.signal(signal.SIGKILL)

    def bring_up(self):
        self.server.crash()

    def credentials(self, ca="ca", password=PASSWORD):
        folder = certificates()
        return ["--cert-file", f"{folder}/app.pem", "--key-file", f"{folder}/app.key",
                "--secret-file", self.file("secret", password + "\n"), *(["--ca-file", f"{folder}/{ca}.pem"] if ca else [])]

    def test_events_wait_for_a_full_destination(self):
        small = self.topic + "small"
        self.create(small, capacity=2)
        for _ in range(2):
            self.push("a", "fills it", small)
        self.drain()
        self.expect_waiting(self.start(), small, "full|maximum messages", lambda: self.purge(small))

    def test_a_frozen_server_gets_no_ack_and_does_not_hold_up_a_stop(self):
        relay = self.start(timeout="1s")
        eventually(lambda: not relay.problems())
        self.server.signal(signal.SIGSTOP)
        self.addCleanup(self.server.signal, signal.SIGCONT)
        self.push("a", "waits")
        self.expect_outage(relay, "is unavailable")
        relay.process.terminate()
        self.assertEqual(relay.process.wait(60), 0)

    def test_tls_refuses_a_wrong_certificate(self):
        self.rowq("relay", "--dry-run", "--to", self.tls_url, "--topic", "{kind}", *self.credentials())
        self.expect_failure("(?i)certificate", self.tls_url, *self.credentials(ca="other-ca"))
        self.expect_failure("(?i)certificate", self.tls_url, *self.credentials(ca=None))
        self.expect_failure("mismatch|verify failed", self.tls_url.replace("localhost", "127.0.0.1"), *self.credentials())
        self.expect_failure("unavailable", self.tls_url, *self.credentials()[4:])
        no_tls = self.tls_url.partition(":")[0] + ":" + self.url.partition(":")[2]
        self.expect_failure("unavailable", no_tls, timeout="1s")

    def test_a_wrong_password_is_never_shown_and_can_be_replaced(self):
        self.push("a", "waits")
        relay = self.start("--verbose", *self.credentials(password="hunter2-old"), url=self.tls_url)
        self.expect_outage(relay, "is unavailable")
        shown = relay.problems() + relay.log.read_text() + str(self.sql("SELECT * FROM rowq_workers"))
        self.assertRegex(shown, "ACCESS_REFUSED|Authorization Violation")
        self.assertNotIn("hunter2", shown)
        self.credentials()
        eventually(lambda: "is unavailable" not in relay.problems())

    @unittest.skipUnless(SLOW, "takes minutes")
    def test_a_million_events_need_under_100_mb(self):
        self.sql(self.insert_events(0, 1_000_000) + "; ANALYZE rowq_jobs")
        relay = self.start()
        for relayed in range(100_000, 1_000_001, 100_000):  # in steps, because each wait has a timeout
            eventually(lambda: not self.sql(f"SELECT id FROM rowq_jobs WHERE id = {relayed}"))
        peak = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{relay.process.pid}/status").read_text())[1]
        print(f"peak memory: {peak} kB")
        self.assertLess(int(peak), 100_000)
