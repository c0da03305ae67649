"""The relay to NATS JetStream, and what does not depend on the message broker."""

import json
import os
import signal
import socket
import sqlite3
import ssl
import threading
from contextlib import closing
from urllib.parse import urlsplit

import scenarios
import support
from support import PASSWORD, Message, Server, certificates


class Client:
    """Enough of the NATS protocol to call JetStream's API. Debian has no client for Python."""

    def __init__(self, url):
        connection = socket.create_connection(("127.0.0.1", urlsplit(url).port), support.TIMEOUT)
        if b"tls_required" in connection.recv(65536):
            context = ssl.create_default_context(cafile=f"{certificates()}/ca.pem")
            context.load_cert_chain(f"{certificates()}/app.pem", f"{certificates()}/app.key")
            connection = context.wrap_socket(connection, server_hostname="localhost")
        with connection:
            self.stream = connection.makefile("rwb")
        self.close = self.stream.close
        self.send("CONNECT " + json.dumps({"verbose": False, "headers": True, "user": "app", "pass": PASSWORD}), "SUB reply 1")

    def send(self, *lines):
        self.stream.write("".join(line + "\r\n" for line in lines).encode())
        self.stream.flush()

    def request(self, operation, **body):
        text = json.dumps(body) if body else ""
        self.send(f"PUB $JS.API.{operation} reply {len(text)}", text)

    def read(self):
        while not (words := self.stream.readline().decode().split())[0].endswith("MSG"):
            self.send("PONG")
        content = self.stream.read(int(words[-1]) + 2)[:-2]
        length = int(words[-2]) if words[0] == "HMSG" else 0
        headers = dict(line.split(": ", 1) for line in content[:length].decode().split("\r\n")[1:-2])
        return Message(words[1], headers.get("rowq-key"), headers.pop("Nats-Msg-Id", None), headers, content[length:])

    def call(self, operation, **body):
        self.request(operation, **body)
        answer = json.loads(self.read().body)
        assert "error" not in answer, answer
        return answer


class Nats(scenarios.RealServer, support.RelayTest):
    deduplicates = True
    tls_scheme = "nats+tls"
    greeting = b'INFO {"tls_required":true}\r\n'

    @classmethod
    def setUpClass(cls):
        cls.server = Server("nats")
        cls.url = cls.server.url
        folder = certificates()
        cls.secure = secure = Server("nats", f"""
            tls {{ cert_file: "{folder}/server.pem", key_file: "{folder}/server.key", ca_file: "{folder}/ca.pem", verify: true }}
            authorization {{ users: [{{user: app, password: '{PASSWORD}', permissions: {{publish: {{deny: forbidden}}}}}}] }}""")
        cls.tls_url = secure.url.replace("nats://127.0.0.1", "nats+tls://app@localhost")
        with closing(Client(cls.tls_url)) as client:
            client.call("STREAM.CREATE.forbidden", name="forbidden", subjects=["forbidden"])

    def create(self, topic, capacity=-1):
        name = topic.replace(".", "_")
        with closing(Client(self.url)) as client:
            client.call(f"STREAM.CREATE.{name}", name=name, subjects=[topic], max_msgs=capacity, discard="new", max_msg_size=100_000)

    def delete(self, topic):
        with closing(Client(self.url)) as client:
            client.call(f"STREAM.DELETE.{topic}")

    def purge(self, topic):
        with closing(Client(self.url)) as client:
            client.call(f"STREAM.PURGE.{topic}")

    def consume(self, topic):
        name = topic.replace(".", "_")
        with closing(Client(self.url)) as client:
            reader = client.call(f"CONSUMER.CREATE.{name}", stream_name=name, config={"ack_policy": "all", "max_ack_pending": -1})
            messages = []
            while count := min(reader["num_pending"] - len(messages), 1000):
                client.request(f"CONSUMER.MSG.NEXT.{name}.{reader['name']}", batch=count)
                messages += [client.read() for _ in range(count)]
            client.call(f"STREAM.PURGE.{name}")
        return messages

    def test_row_locks_keep_every_event_in_order_through_crashes(self):
        self.sql("DROP TABLE rowq_jobs")
        self.rowq("init", "--order", "key", "--with", "trigger", "--claim", "row-lock")
        self.test_two_relays_keep_every_event_in_order_through_crashes()

    def test_events_wait_for_a_permission(self):
        def grant():
            config = self.secure.folder / "nats.conf"
            config.write_text(config.read_text().replace("deny: forbidden", "deny: other"))
            self.secure.signal(signal.SIGHUP)

        self.url = self.tls_url
        self.create(self.topic)
        self.expect_waiting(self.start(*self.credentials()), "forbidden", "Permissions Violation", grant)

    def test_events_wait_for_a_sealed_stream_to_be_replaced(self):
        with closing(Client(self.url)) as client:
            config = client.call("STREAM.CREATE.old", name="old", subjects=["old"])["config"]
            client.call("STREAM.UPDATE.old", **config | {"sealed": True})
        self.expect_waiting(self.start(), "old", "sealed", lambda: (self.delete("old"), self.create("old")))

    def test_a_duplicate_without_a_sequence_number_is_no_confirmation(self):
        """A subscriber answers for a silent stream, as a full replicated stream of NATS 2.10 does."""
        topic = self.topic + "full"
        client = self.enterContext(closing(Client(self.url)))
        client.send(f"SUB {topic} 2")
        client.call(f"STREAM.CREATE.{topic}", name=topic, subjects=[topic], no_ack=True)

        def answer(sequence):
            while not (words := client.stream.readline().decode().split())[0].endswith("MSG"):
                client.send("PONG")
            client.stream.read(int(words[-1]) + 2)
            text = f'{{"stream":"{topic}","seq":{sequence},"duplicate":true}}'
            client.send(f"PUB {words[3]} {len(text)}", text)

        self.push("a", "a1", topic)
        relay = self.start()
        answer(0)
        support.eventually(lambda: "has not stored" in relay.problems() or not self.backlog())
        self.assertEqual(self.backlog(), 1)
        answer(1)
        support.eventually(lambda: not self.backlog())

    def test_events_of_a_table_without_a_due_time_wait_in_order(self):
        late = self.topic + "late"
        self.sql(f"""CREATE TABLE events (id bigserial PRIMARY KEY, target text, account text NOT NULL, payload text);
            INSERT INTO events (target, account, payload) SELECT '{late}', mod(n, 100), n FROM generate_series(0, 299) n;
            INSERT INTO events (target, account, payload) VALUES ('{self.topic}', 'other', 'goes on')""")
        config = self.file("rowq.toml", '[[table]]\nname = "events"\nid = "id"\npayload = "payload"\npartition_key = "account"')
        options = "--config", config, "--table", "events"
        self.expect_failure(late, self.url, "--topic", "{target}", *options)
        relay = self.start("--table", "events", topic="{target}", described=config.read_text(), batch=10)
        support.eventually(lambda: late in relay.problems() and len(self.sql("SELECT id FROM events")) == 300)
        self.create(late)
        support.eventually(lambda: not self.sql("SELECT id FROM events"))
        numbers = [int(message.body) for message in self.consume(late)]
        for key in range(100):
            self.assertEqual([n for n in numbers if n % 100 == key], [key, key + 100, key + 200])

    def test_check_looks_for_a_stream_that_fits_the_template(self):
        template = self.topic + ".eu.a{kind}"
        self.expect_failure("no JetStream stream", self.url, "--topic", template)
        for subject in ".eu.a.b", ".*.ab", ".>":
            with self.subTest(subject), closing(Client(self.url)) as client:
                client.call("STREAM.CREATE.fits", name="fits", subjects=[self.topic + subject])
                result = self.rowq("relay", "--dry-run", "--to", self.url, "--topic", template, check=False)
                self.delete("fits")
                self.assertEqual(result.returncode, 0, result.stdout)

    def test_a_message_above_the_limit_of_its_stream_dies(self):
        self.expect_rejection("size exceeds", payload="x" * 200_000)

    def test_a_row_cannot_inject_a_command(self):
        self.expect_rejection("no NATS subject", topic=f"x 0\r\n\r\nPUB $JS.API.STREAM.DELETE.{self.topic}")

    def test_a_row_cannot_forge_a_message_id(self):
        self.expect_rejection("cannot carry", headers='{"note": "Nats-Msg-Id: 1"}')

    def test_a_reused_id_is_no_duplicate(self):
        for _ in range(2):
            self.sql("TRUNCATE rowq_jobs RESTART IDENTITY")
            self.push("a", "same")
            self.drain()
        self.assertEqual(self.bodies(), ["same", "same"])

    def test_a_table_that_always_reuses_ids_is_refused(self):
        with closing(sqlite3.connect(self.folder / "app.db")) as database:
            database.execute("CREATE TABLE events (id INTEGER PRIMARY KEY, payload TEXT)")
        self.db = f"sqlite:{self.folder}/app.db"
        config = self.file("rowq.toml", '[[table]]\nname = "events"\nid = "id"\npayload = "payload"')
        self.expect_failure("AUTOINCREMENT", self.url, "--config", config, "--table", "events")

    def test_a_token_comes_from_a_variable_and_hosts_are_tried_in_turn(self):
        url = Server("nats", "authorization { token: hunter2 }").url.replace("//", "//127.0.0.1:1,")
        self.expect_failure("Authorization", url)
        self.rowq("relay", "--drain", "--to", url, "--secret-env", "TOKEN", env={**os.environ, "TOKEN": "hunter2"})

    def test_a_handshake_that_stalls_times_out(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=lambda: self.enterContext(listener.accept()[0]).send(self.greeting)).start()
        self.expect_failure("(?i)time", f"nats+tls://127.0.0.1:{listener.getsockname()[1]}", timeout="500ms")

    def test_mistakes_are_explained_without_the_secret(self):
        for case in [("must start with", "redis://a:hunter2@host"), ("%2F", "nats://a:x/hunter2@host"),
                     ("HOST:PORT", "nats://a:hunter2"), ("%25", "nats://a:hunter2%@host"),
                     ("not set", self.url, "--secret-env", "hunter2"), ("cannot be read", self.url, "--secret-file", "hunter2"),
                     ("need TLS", self.url, "--ca-file", "ca.pem"), ("braces", self.url, "--topic", "{kind"),
                     ("tenant", self.url, "--topic", "{tenant}")]:
            with self.subTest(case):
                self.expect_failure(*case)
        self.expect_failure("only RabbitMQ", self.url, allow_unroutable=True)
