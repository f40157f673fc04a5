/** The trial's own client of JetStream. */
import { natsThrough } from "@coterie/tools-engines"
import type { TlsOptions } from "@nats-io/transport-node"

import { requestMillis } from "../../Engine.ts"
import type { Server } from "../../Server.ts"

/** Asks as the user `app`. */
export const request = natsThrough(
  ({ address, host, tls }: Server) => ({
    servers: address,
    // Without `host`, which its types lack, the client checks the certificate against "localhost".
    ...(tls !== undefined && { tls: { caFile: tls.certificate, host } as TlsOptions })
  }),
  requestMillis
)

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
