"""An external MQTT client that subscribes to everything below a topic and prints a line for each message."""

import asyncio
import json
import sys

import aiomqtt


async def main(port: int, session: str, topic: str, username: str, password: str, cafile: str) -> None:
    credentials = {"username": username or None, "password": password or None}
    tls = aiomqtt.TLSParameters(ca_certs=cafile) if cafile else None
    client = aiomqtt.Client("localhost", port, identifier=session, clean_session=False, tls_params=tls, **credentials)
    async with client:
        await client.subscribe(topic, qos=1)
        print(json.dumps(["ready", False, ""]), flush=True)
        async for message in client.messages:
            assert isinstance(message.payload, bytes)
            print(json.dumps([str(message.topic), message.retain, message.payload.decode()]), flush=True)


if __name__ == "__main__":
    port, session, topic, username, password, cafile = sys.argv[1:]
    asyncio.run(main(int(port), session, topic, username, password, cafile))
