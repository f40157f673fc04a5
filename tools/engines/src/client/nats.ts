/** Requests to NATS JetStream. Each returns the reply's JSON, and rejects without a reply or if that has an `error`. */
import { connect, type NatsConnection, type NodeConnectionOptions } from "@nats-io/transport-node"

import type { EngineClient } from "./EngineClient.ts"
import { keptConnections } from "./keptConnections.ts"

/** Who asks, and for how long. */
export interface NatsQuestion {
  readonly body?: object | undefined
  /** Default `app`, of the account with JetStream; `sys` is the system account's user. */
  readonly user?: string
  /** Default 2000. */
  readonly timeoutMillis?: number
}

/** Sends a request through a server. An object is sent as JSON. */
export type NatsRequest<Server> = <Reply>(via: Server, subject: string, body?: object | string) => Promise<Reply>

const send = (connection: NatsConnection, subject: string, body: object | string | undefined, timeout: number) =>
  connection.request(subject, typeof body === "object" ? JSON.stringify(body) : (body ?? ""), { timeout })

const parse = (subject: string, reply: Awaited<ReturnType<typeof send>>): unknown => {
  const json = reply.json<{ readonly error?: object }>()
  if (json.error !== undefined) throw new Error(`${subject}: ${JSON.stringify(json.error)}`)
  return json
}

/** One request to a server of these tools, over a connection of its own. */
export const natsRequest = async <Reply = unknown>(
  url: string,
  subject: string,
  { body, timeoutMillis: timeout = 2000, user = "app" }: NatsQuestion = {}
): Promise<Reply> => {
  const connection = await connect({ servers: url, user, pass: user, reconnect: false, timeout })
  try {
    return parse(subject, await send(connection, subject, body, timeout)) as Reply
  } finally {
    await connection.close()
  }
}

/** Keeps a connection to each server, until a request gets no reply on it or the server ends. */
export const natsThrough = <Server>(
  optionsOf: (server: Server) => NodeConnectionOptions,
  timeout: number
): NatsRequest<Server> => {
  const withConnection = keptConnections(
    (server: Server) => connect({ reconnect: false, timeout, ...optionsOf(server) }),
    (connection) => void connection.close()
  )
  return async <Reply>(via: Server, subject: string, body?: object | string) =>
    parse(subject, await withConnection(via, (connection) => send(connection, subject, body, timeout))) as Reply
}

/** The set is the subjects of the stream WRITES, which has three replicas. */
export const natsClient = (timeoutMillis: number): EngineClient => {
  type Info = { cluster: { leader?: string }; state: { subjects?: object } }
  const infoAt = (url: string, body?: object) =>
    natsRequest<Info>(url, "$JS.API.STREAM.INFO.WRITES", { body, timeoutMillis })
  const stream = { name: "WRITES", subjects: ["w.*"], num_replicas: 3 }
  return {
    leads: async ({ id, url }) => (await infoAt(url)).cluster.leader === id,
    prepare: (url) => natsRequest(url, "$JS.API.STREAM.CREATE.WRITES", { body: stream, timeoutMillis }),
    write: (url, value) => natsRequest(url, `w.${value}`, { timeoutMillis }),
    read: async (url) => {
      const { cluster, state } = await infoAt(url, { subjects_filter: "w.*" })
      if (cluster.leader === undefined) throw new Error("WRITES has no leader")
      return Object.keys(state.subjects ?? {}).map((subject) => subject.slice(2))
    }
  }
}
