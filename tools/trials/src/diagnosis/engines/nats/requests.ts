/** The trial's own client of JetStream. */
import { connect, type NatsConnection, type TlsOptions } from "@nats-io/transport-node"

import { keptConnections } from "../../../harness/keptConnections.ts"
import { demand, requestMillis } from "../../Engine.ts"
import type { Server } from "../../Server.ts"

const withConnection = keptConnections<Server, NatsConnection>(
  ({ address, host, tls }) =>
    connect({
      servers: address,
      reconnect: false,
      timeout: requestMillis,
      // Without `host`, which its types lack, the client checks the certificate against "localhost".
      ...(tls !== undefined && { tls: { caFile: tls.certificate, host } as TlsOptions })
    }),
  (connection) => void connection.close()
)

/** Asks as the user `app`. Rejects if JetStream answers with an error. */
export const request = async <Reply>(via: Server, subject: string, body: object | string = ""): Promise<Reply> => {
  const text = typeof body === "string" ? body : JSON.stringify(body)
  const reply = await withConnection(via, (open) => open.request(subject, text, { timeout: requestMillis }))
  const { error } = reply.json<{ readonly error?: { readonly description: string } }>()
  demand(error === undefined, `${subject}: ${error?.description}`)
  return reply.json<Reply>()
}

/** The configuration of a stream whose subject is its name. */
export const stream = (name: string, replicas: number, tag?: string) => ({
  name,
  subjects: [name],
  num_replicas: replicas,
  ...(tag !== undefined && { placement: { tags: [tag] } })
})

/** Creates or changes a stream. */
export const configure = (via: Server, verb: "CREATE" | "UPDATE", config: { readonly name: string }) =>
  request(via, `$JS.API.STREAM.${verb}.${config.name}`, config)
