"""The etcd v3 wire protocol, over gRPC and JSON, for `etcdctl` and other external clients.

Reading order:

    schema.py, messages.py                    the protobuf schema, and the classes generated from it
    convert.py                                conversion to and from the store's requests and responses
    served_member.py                          the state that all services share
    kv.py, watch.py, lease.py                 the main services
    maintenance.py, membership.py, auth.py    the administrative services
    concurrency.py                            the Lock and Election services
    server.py, grpc_protocol.py, gateway.py   routing of calls to the services
    process.py                                `kubesim etcd serve`
    client.py, remote.py                      the client side, for `--etcd-servers`
    database.py, bolt.py, backend.py          snapshots in etcd's own file format

This package needs the `etcd` extra. A run in virtual time does not import it.
"""
