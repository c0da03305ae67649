"""The relay to Kafka: to librdkafka's mock cluster, or to the one that ROWQ_TEST_KAFKA names."""

import ctypes
import os
import socketserver
import struct
import threading
import unittest

import confluent_kafka
import scenarios
import support
from confluent_kafka import KafkaError
from support import Message

PRODUCE = 0  # the key of this request in Kafka's protocol
PARTITIONS = 32  # the mock keeps only 5 MB of each


class RefusesScram(socketserver.StreamRequestHandler):
    """Answers a login as Kafka does if the proof is wrong. librdkafka's mock has no SASL."""

    def handle(self):
        def text(value):
            return struct.pack(">h", len(value)) + value

        metadata, handshake, versions, authenticate = 3, 17, 18, 36
        while size := self.rfile.read(4):
            key, version, request = struct.unpack_from(">hhi", self.rfile.read(int.from_bytes(size)))
            reply = {
                # The error 35 makes a client ask again, in version 0.
                versions: struct.pack(">hi12h", 35 if version else 0, 4, metadata, 0, 2, handshake, 0, 1,
                                      versions, 0, 0, authenticate, 0, 0),
                handshake: struct.pack(">hi", 0, 1) + text(b"SCRAM-SHA-512"),
                authenticate: struct.pack(">h", 58) + text(
                    b"Authentication failed during authentication due to invalid credentials"
                    b" with SASL mechanism SCRAM-SHA-512") + bytes(4)}[key]
            self.wfile.write(struct.pack(">ii", 4 + len(reply), request) + reply)


class Kafka(scenarios.EveryBroker, support.RelayTest):
    deduplicates = False
    tls_scheme = "kafka+tls"
    cluster = None

    @classmethod
    def setUpClass(cls):
        cls.url = os.environ.get("ROWQ_TEST_KAFKA")
        if cls.url:
            return
        cls.library = library = ctypes.CDLL("librdkafka.so.1")
        library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
        library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
        owner = ctypes.c_void_p(library.rd_kafka_new(0, None, None, 0))
        cls.cluster = ctypes.c_void_p(library.rd_kafka_mock_cluster_new(owner, 1))
        cls.url = "kafka://" + cls.mock("cluster_bootstraps").decode()

    @classmethod
    def mock(cls, function, *arguments):
        if not cls.cluster:
            raise unittest.SkipTest("only the mock cluster can be made to fail")
        return getattr(cls.library, f"rd_kafka_mock_{function}")(cls.cluster, *arguments)

    def take_down(self):
        self.mock("broker_set_down", 1)

    def bring_up(self):
        self.mock("broker_set_up", 1)

    def create(self, topic):
        if self.cluster:
            self.mock("topic_create", topic.encode(), PARTITIONS, 1)
            self.mock("topic_set_error", topic.encode(), 0)

    def delete(self, topic):
        self.mock("topic_set_error", topic.encode(), KafkaError.UNKNOWN_TOPIC_OR_PART)
        # The mock still stores messages for the topic, so make producers read the metadata again.
        self.take_down()
        self.bring_up()

    def consume(self, topic):
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.url.removeprefix("kafka://"), "group.id": topic,
            "enable.partition.eof": True, "enable.auto.commit": False})
        unread = set(consumer.list_topics(topic, support.TIMEOUT).topics[topic].partitions)
        self.partition_count, self.partition_of, messages = len(unread), {}, []
        consumer.assign([confluent_kafka.TopicPartition(topic, one, 0) for one in unread])
        while unread:
            record = consumer.poll(support.TIMEOUT)
            if record.error():
                self.assertEqual(record.error().code(), KafkaError._PARTITION_EOF)
                unread.discard(record.partition())
                continue
            headers = {name: value.decode() for name, value in record.headers()}
            messages.append(Message(topic, record.key().decode(), headers["rowq-id"], headers, record.value()))
            self.partition_of[messages[-1].key] = record.partition()
        consumer.close()
        return messages

    def test_keys_go_to_the_same_partitions_as_from_java(self):
        hashes = {"21": -973932308, "foobar": -790332482, "abc": 479470107}  # Java's murmur2
        for key in hashes:
            self.push(key, "event")
        self.drain()
        self.consume(self.topic)
        self.assertEqual(self.partition_of, {key: (value & 0x7FFFFFFF) % self.partition_count for key, value in hashes.items()})

    def test_retriable_errors_do_not_reorder_a_key(self):
        self.mock("push_request_errors", PRODUCE, 3, KafkaError.NOT_LEADER_FOR_PARTITION, 0, KafkaError.NOT_ENOUGH_REPLICAS)
        self.sql(self.insert_events(0, 50, keys=1))
        self.drain()
        self.assertEqual([int(body) for body in self.bodies()], list(range(50)))

    def test_a_refused_record_batch_kills_no_innocent_message(self):
        self.mock("push_request_errors", PRODUCE, 1, KafkaError.MSG_SIZE_TOO_LARGE)
        self.sql(self.insert_events(0, 50))
        self.drain()
        self.assertEqual(len(self.bodies()), 50)

    def test_events_wait_for_a_permission(self):
        self.mock("topic_set_error", b"forbidden", KafkaError.TOPIC_AUTHORIZATION_FAILED)
        self.expect_waiting(self.start(), "forbidden", "authorization failed", lambda: self.create("forbidden"))

    def test_events_wait_if_only_writing_is_forbidden(self):
        self.mock("push_request_errors", PRODUCE, 1, KafkaError.TOPIC_AUTHORIZATION_FAILED)
        self.sql(self.insert_events(0, 3, keys=1))
        self.assertIn("authorization failed", self.drain())
        self.assertEqual([int(body) for body in self.bodies()], [0, 1, 2])

    def test_an_old_librdkafka_is_named_if_scram_fails(self):
        broker = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), RefusesScram))
        threading.Thread(target=broker.serve_forever).start()
        self.addCleanup(broker.shutdown)
        is_old = ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100
        self.expect_failure(
            "install librdkafka 2.6.1" if is_old else "invalid credentials",
            f"kafka://app:hunter2@127.0.0.1:{broker.server_address[1]}?sasl.mechanism=SCRAM-SHA-512",
            timeout="2s")

    def test_properties_cannot_weaken_the_guarantees(self):
        self.expect_failure("sets the property acks", self.url + "?acks=0")
        self.expect_failure("no property", self.url + "?compression.type=hunter2")
