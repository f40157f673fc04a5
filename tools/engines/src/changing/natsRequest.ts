/** One request to a NATS server of these tools, over a connection of its own. */
import { connect } from "@nats-io/transport-node"

/** Who asks, and for how long. */
export interface NatsQuestion {
  readonly body?: object | undefined
  /** Default `app`, of the account with JetStream; `sys` is the system account's user. */
  readonly user?: string
  /** Default 2000. */
  readonly timeoutMillis?: number
}

/** The reply's JSON. Rejects without a reply, and when it has an `error`. */
export const natsRequest = async <Reply = unknown>(
  url: string,
  subject: string,
  { body, timeoutMillis: timeout = 2000, user = "app" }: NatsQuestion = {}
): Promise<Reply> => {
  const connection = await connect({ servers: url, user, pass: user, reconnect: false, timeout })
  try {
    const reply = await connection.request(subject, body === undefined ? "" : JSON.stringify(body), {
      timeout
    })
    const { error } = reply.json<{ readonly error?: object }>()
    if (error !== undefined) throw new Error(`${subject}: ${JSON.stringify(error)}`)
    return reply.json<Reply>()
  } finally {
    await connection.close()
  }
}
