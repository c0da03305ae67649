"""A task returns a value, and the program that pushed the job waits for it."""

import rowq

app = rowq.App()


# begin: result
@app.task
def count_words(text: str) -> int:
    return len(text.split())


with rowq.Worker(app):  # or, in another process: rowq-worker
    job = count_words.using(keep_result=3600).push("to be or not")
    print(job.result(timeout=60))  # 4
# end: result

assert count_words.job(job.id).status().get() == 4
