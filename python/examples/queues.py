from datetime import timedelta

import rowq

app = rowq.App()

app.queue("payments", priority=-1)  # before all others
app.queue("reports", keep_dead=timedelta(days=30))
app.limit("reports", concurrency=2)
app.limit("reports", rate="100/1m", per_partition_key=True)
