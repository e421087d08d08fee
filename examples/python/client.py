"""Calls the accounts service through destiny gateway. Usage: python client.py URL TOKEN_FILE RECEIPT_FILE"""

import json
import sys
import uuid
from pathlib import Path

from destiny_client import AuthenticatedClient
from destiny_client.api.default import balance, transfer, transfer_with_receipt
from destiny_client.models import BalanceArgument, TransferArgument

ALICE = "a1" * 32

url, token_file, receipt_file = sys.argv[1:]

with AuthenticatedClient(base_url=url, token=Path(token_file).read_text().strip()) as client:
    # A program repeats a request after a timeout. With the same key, the transfer executes once.
    key = str(uuid.uuid4())
    for attempt in (1, 2):
        left = transfer.sync(client=client, body=TransferArgument(to=ALICE, amount=100), idempotency_key=key)
        print(f"attempt {attempt}: the bank has {left} left")
    print("alice has", balance.sync(client=client, body=BalanceArgument(of=ALICE)))

    too_much = TransferArgument(to=ALICE, amount=2_000_000)
    refused = transfer.sync_detailed(client=client, body=too_much)
    print("refused:", int(refused.status_code), refused.parsed.error.message)

    # A receipt proves the refusal to anybody who has the cluster's client.json.
    receipt = transfer_with_receipt.sync(client=client, body=too_much)
    print("receipt:", receipt.name, receipt.outcome.message)
    Path(receipt_file).write_text(json.dumps(receipt.to_dict()))
