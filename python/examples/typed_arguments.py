from dataclasses import dataclass
from datetime import date, timedelta
from decimal import Decimal
from uuid import UUID

import rowq

app = rowq.App()


@dataclass
class Line:
    product: UUID
    price: Decimal


@dataclass
class Invoice:
    total: Decimal
    due: date


@app.task(keep_result=True)
def bill(lines: list[Line], issued: date) -> Invoice:
    return Invoice(sum((line.price for line in lines), Decimal()), issued + timedelta(days=30))
