"""RPCs to an etcd endpoint, based on the definitions in service/etcd/proto."""
import queue
import threading

import grpc
from etcd.proto import rpc_pb2 as rpc
from google.protobuf import descriptor_pb2


class Method:
    """A method of a service, with the arguments that gRPC needs to call it."""

    def __init__(self, service, described):
        self.path = f"/{service.full_name}/{described.name}"
        self.request = getattr(rpc, described.input_type.rsplit(".", 1)[1])
        self.response = getattr(rpc, described.output_type.rsplit(".", 1)[1])
        asked = "stream" if described.client_streaming else "unary"
        answered = "stream" if described.server_streaming else "unary"
        self.kind = f"{asked}_{answered}"

    def on(self, channel):
        return getattr(channel, self.kind)(
            self.path,
            request_serializer=self.request.SerializeToString,
            response_deserializer=self.response.FromString,
        )


def _methods():
    for service in rpc.DESCRIPTOR.services_by_name.values():
        whole = descriptor_pb2.ServiceDescriptorProto()
        service.CopyToProto(whole)
        for described in whole.method:
            yield described.name, Method(service, described)


METHODS = dict(_methods())


def status_text(error):
    return f"{error.code().name}: {error.details()}"


class Stream:
    """A bidirectional streaming RPC."""

    def __init__(self, method, channel, metadata=None):
        self._method = method
        self._asked, self._answers = queue.Queue(), queue.Queue()
        self._call = method.on(channel)(iter(self._asked.get, None), metadata=metadata)
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        try:
            for answer in self._call:
                self._answers.put(answer)
            self._answers.put("stream ended: OK")
        except grpc.RpcError as error:
            self._answers.put("stream ended: " + status_text(error))

    def send(self, **fields):
        self._asked.put(self._method.request(**fields))

    def next(self, seconds=30):
        try:
            return self._answers.get(timeout=seconds)
        except queue.Empty:
            return "(nothing)"

    def rest(self, seconds=0.5):
        """Returns the remaining responses, ordered by watch because the order between watches is unspecified."""
        found = []
        while (answer := self.next(seconds)) != "(nothing)":
            found.append(answer)
        return sorted(found, key=lambda answer: answer.watch_id) or ["(nothing)"]

    def finish(self):
        """Half-closes the stream: the client stops sending but still receives."""
        self._asked.put(None)

    def close(self):
        self.finish()
        self._call.cancel()


class Endpoint:
    def __init__(self, address):
        no_limit = [
            ("grpc.max_receive_message_length", -1),
            ("grpc.max_send_message_length", -1),
        ]
        self._channel = grpc.insecure_channel(address, options=no_limit)
        self._calls = {name: method.on(self._channel) for name, method in METHODS.items()}

    def call(self, name, /, **fields):
        """Returns the response, or the error as text."""
        try:
            return self._calls[name](METHODS[name].request(**fields), timeout=60)
        except grpc.RpcError as error:
            return status_text(error)

    def call_unknown(self, path):
        try:
            return self._channel.unary_unary(path)(b"", timeout=60)
        except grpc.RpcError as error:
            return status_text(error)

    def stream(self, name, metadata=None):
        return Stream(METHODS[name], self._channel, metadata)
