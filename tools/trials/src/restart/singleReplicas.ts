/** Streams and consumers with one replica, as most NATS clusters have. */
import { natsRequest, pollUntil } from "@coterie/tools-engines"
import { Effect } from "effect"

const streams = [
  { name: "ONE", replicas: 1 },
  { name: "TWO", replicas: 1 },
  { name: "THREE", replicas: 3 }
]
const messages = 20

/** Fills the streams, and gives each a consumer of one replica. Yields what compares them with that state. */
export const addSingleReplicas = (url: string): Effect.Effect<Effect.Effect<ReadonlyArray<string>>> =>
  Effect.as(
    Effect.forEach(streams, (stream) => Effect.promise(() => fill(url, stream))),
    Effect.promise(async () => (await Promise.all(streams.map(({ name }) => damageOf(url, name)))).flat())
  )

const fill = async (url: string, { name, replicas }: (typeof streams)[number]): Promise<void> => {
  const ask = (subject: string, body: object) => natsRequest(url, subject, { body, timeoutMillis: 20_000 })
  await ask(`$JS.API.STREAM.CREATE.${name}`, { name, subjects: [name], num_replicas: replicas })
  for (let index = 1; index <= messages; index++) await ask(name, { index })
  const config = { durable_name: "reader", ack_policy: "explicit", num_replicas: 1 }
  await ask(`$JS.API.CONSUMER.CREATE.${name}.reader`, { stream_name: name, config })
}

const damageOf = (url: string, name: string): Promise<ReadonlyArray<string>> =>
  pollUntil(
    async () => {
      for (let seq = 1; seq <= messages; seq++) {
        const subject = `$JS.API.STREAM.MSG.GET.${name}`
        const { message } = await natsRequest<{ message: { data: string } }>(url, subject, { body: { seq } })
        if (atob(message.data) !== JSON.stringify({ index: seq })) return `message ${seq} has changed`
      }
      const reader = await natsRequest<{ num_pending: number }>(url, `$JS.API.CONSUMER.INFO.${name}.reader`)
      return reader.num_pending === messages ? undefined : `its consumer has ${reader.num_pending} messages`
    },
    { timeoutMillis: 30_000 }
  ).then(
    () => [],
    (cause: unknown) => [`stream ${name}: ${String(cause)}`]
  )
