// Adds a sample order to the queue: node enqueue.js JOB_ID
import { Queue } from "bullmq";

const queue = new Queue("orders", { connection: { url: process.env.REDIS_URL ?? "redis://127.0.0.1:6379" } });
const order = {
  email: "ada@example.com",
  name: "Ada",
  payment_method: "pm_card_visa",
  lines: [{ sku: "enamel-mug", quantity: 1 }],
};
const job = await queue.add("order", order, {
  jobId: process.argv[2],
  removeOnComplete: true, // BullMQ then accepts the ID again, and only the idempotency key prevents a second order
  attempts: 10,
  backoff: { type: "exponential", delay: 1000 },
});
console.log("enqueued", job.id);
await queue.close();
