"""Calls the accounts service through destiny gateway. Usage: python client.py URL TOKEN_FILE RECEIPT_FILE"""

import json
import sys
import uuid
from pathlib import Path

from destiny_client import ApiClient, ApiException, BalanceArgument, Configuration, DefaultApi, TransferArgument

# The version of the service for which this program is written.
VERSION = "1"
ALICE = "a1" * 32

url, token_file, receipt_file = sys.argv[1:]
configuration = Configuration(host=url)
configuration.access_token = Path(token_file).read_text().strip()
accounts = DefaultApi(ApiClient(configuration))

# A program repeats a request after a timeout. With the same key, the transfer executes once.
key = str(uuid.uuid4())
for attempt in (1, 2):
    left = accounts.transfer(VERSION, TransferArgument(to=ALICE, amount=100), idempotency_key=key)
    print(f"attempt {attempt}: the bank has {left} left")
print("alice has", accounts.balance(VERSION, BalanceArgument(of=ALICE)))

too_much = TransferArgument(to=ALICE, amount=2_000_000)
try:
    accounts.transfer(VERSION, too_much)
except ApiException as refused:
    print("refused:", refused.status, json.loads(refused.body)["error"]["message"])

# A receipt proves the refusal to anybody who has client.json. Save it as it came, because no field may change.
receipt = accounts.transfer_with_receipt(VERSION, too_much, _preload_content=False).data
Path(receipt_file).write_bytes(receipt)
print("receipt:", json.loads(receipt)["outcome"]["message"])
