"""web3.py deploys, sends, and hears the event: by a filter over HTTP, by a subscription over WebSocket."""

import asyncio
import json
import os
import time
from pathlib import Path

from eth_account import Account
from web3 import AsyncWeb3, HTTPProvider, Web3, WebSocketProvider
from web3.middleware import SignAndSendRawMiddlewareBuilder

URL = os.environ["GROUP_URL"]
ACCOUNT = Account.from_key(os.environ["GROUP_KEY"])
TALLY = json.loads(Path("Tally.json").read_text())


def with_account(w3):
    w3.middleware_onion.inject(SignAndSendRawMiddlewareBuilder.build(ACCOUNT), layer=0)
    w3.eth.default_account = ACCOUNT.address
    return w3


def by_filter():
    w3 = with_account(Web3(HTTPProvider(URL)))
    deployed = w3.eth.wait_for_transaction_receipt(w3.eth.contract(**TALLY).constructor().transact())
    tally = w3.eth.contract(deployed.contractAddress, abi=TALLY["abi"])
    added = tally.events.Added.create_filter(from_block="latest")
    w3.eth.wait_for_transaction_receipt(tally.functions.add(7).transact())
    while not (events := added.get_new_entries()):
        time.sleep(0.5)
    return events[0]


async def by_subscription():
    async with AsyncWeb3(WebSocketProvider(URL)) as w3:
        with_account(w3)
        deployed = await w3.eth.wait_for_transaction_receipt(await w3.eth.contract(**TALLY).constructor().transact())
        tally = w3.eth.contract(deployed.contractAddress, abi=TALLY["abi"])
        await w3.eth.subscribe("logs", {"address": tally.address})
        await w3.eth.wait_for_transaction_receipt(await tally.functions.add(7).transact())
        async for message in w3.socket.process_subscriptions():
            return tally.events.Added().process_log(message["result"])


event = asyncio.run(by_subscription()) if URL.startswith("ws") else by_filter()
assert event["args"]["amount"] == 7
