import rowq

app = rowq.App()  # sqlite:rowq.db, or the URL in ROWQ_DB


@app.task(keep_result=True, max_attempts=2)
def divide(a: float, b: float) -> float:
    return a / b


if __name__ == "__main__":
    divide.push(1, 0)
    print(divide.push(6, 3).result(timeout=60))
