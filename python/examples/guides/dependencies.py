"""A job that waits for two parents, and one that waits for a job group."""

import rowq

app = rowq.App("sqlite:app.db")


# begin: after
@app.task(keep_result=True)
def encode(file: str) -> str:
    return f"{file}.enc"


@app.task(keep_result=True)
def mux(film: str) -> str:
    tracks = [parent.get() for parent in rowq.current_job().parents()]
    return f"{film}: {' '.join(tracks)}"


audio = encode.push("audio")
video = encode.push("video")
film = mux.using(after=[audio, video]).push("film")
# end: after


@app.task
def count_words(part: str) -> int:
    return len(part.split())


# begin: group
@app.task(keep_result=True)
def add_up() -> int:
    return sum(member.get() for member in rowq.current_job().parents())


with app.job_group("book") as book:  # closes the job group at the end of the block
    parts = ["to be", "or not", "to be"]
    app.push_many(count_words.using(job_group=book).prepare(part) for part in parts)
    total = add_up.using(after_job_group=book).push()
# end: group

with rowq.Worker(app):
    assert film.result(timeout=60) == "film: audio.enc video.enc"
    assert total.result(timeout=60) == 6
