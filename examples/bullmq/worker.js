// Places one order through the shop's API for each job, however often the job is delivered.
import { createHash } from "node:crypto";
import { UnrecoverableError, Worker } from "bullmq";
import canonicalize from "canonicalize";

const { REDIS_URL = "redis://127.0.0.1:6379", SHOP_URL = "http://127.0.0.1:8080", SHOP_API_KEY } = process.env;
if (!SHOP_API_KEY) {
  console.error("Set SHOP_API_KEY. The demo's key is in .demo/keys.json.");
  process.exit(2);
}

const keyWindowMs = 23 * 60 * 60 * 1000; // the shop replays a response for 24 hours

// The same as `shop opkey KIND IDENTITY`.
function operationKey(kind, identity) {
  return createHash("sha256").update(`${kind}:${canonicalize(identity)}`).digest("hex");
}

async function placeOrder(job) {
  // BullMQ's default IDs come from a counter, which starts again if Redis loses its data.
  if (/^\d+$/.test(job.id)) {
    throw new UnrecoverableError("Add the job with a jobId that names the purchase, such as renewal-42-2027-01.");
  }
  if (Date.now() - job.timestamp > keyWindowMs) {
    throw new UnrecoverableError("The idempotency key may have expired. Check whether the order exists.");
  }

  const key = operationKey("place-order", { queue: job.queueName, jobId: job.id });
  const response = await fetch(`${SHOP_URL}/api/v1/orders`, {
    method: "POST",
    headers: {
      Authorization: `Bearer ${SHOP_API_KEY}`,
      "Content-Type": "application/json",
      "Idempotency-Key": key,
    },
    body: JSON.stringify(job.data),
    signal: AbortSignal.timeout(30_000),
  });
  // A crash here leaves a stalled job. Its redelivery sends the same key, and the shop replays the response.
  if (!response.ok) {
    const retryable = response.status >= 500 || response.status === 429 || response.headers.has("Retry-After");
    const message = `The shop returned ${response.status}: ${await response.text()}`;
    throw retryable ? new Error(message) : new UnrecoverableError(message);
  }
  const order = await response.json();
  return { order: order.id, key, replayed: response.headers.has("Idempotent-Replayed") };
}

// Redelivery is harmless, so locks can be short and a job may stall more than once.
const worker = new Worker("orders", placeOrder, {
  connection: { url: REDIS_URL },
  lockDuration: 5000,
  stalledInterval: 2000,
  maxStalledCount: 10,
});
worker.on("completed", (job, result) => console.log("completed", job.id, JSON.stringify(result)));
worker.on("failed", (job, error) => console.error("failed", job?.id, error.message));
worker.on("error", (error) => console.error(error.message));
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => worker.close());
