"""Closes a streaming response, such as a watch or a followed log."""

import aiohttp


def close_stream(response: aiohttp.ClientResponse) -> None:
    """Closes a response and its socket.

    With TLS, asyncio would keep the socket until the server confirms the shutdown, which can be after the loop ends.
    """
    transport = response.connection.transport if response.connection else None
    if transport is None or transport.is_closing():
        response.close()
        return
    response.close()  # Sends the TLS shutdown alert.
    transport.abort()
