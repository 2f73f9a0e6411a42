"""The tutorial's worker for all customers. After an order is picked up, it deletes the order's result too."""

import weir

with weir.Client("localhost:7400", token_file="cluster/credentials/admin.token") as client:
    for claim in client.group("baristas").claims("orders/*", max=1, lease=3):
        with claim.batch() as batch:
            for order in claim:
                customer = order.topic.removeprefix("orders/")
                if order.tombstone:
                    batch.delete_key(f"ready/{customer}", order.key)
                else:
                    input(f"Make one {order.data['drink']} for {customer}, then press Enter. ")
                    batch.publish(f"ready/{customer}", order.data, key=order.key)
