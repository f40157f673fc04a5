/**
 * How root and the agent's own user get a token without a flag. The agent keeps a secret in its state directory, and
 * tells a local command where that is.
 *
 * Any local user can listen on a port and name that file too. So the secret itself is never sent. The token is derived
 * from it, and is valid only at one address and port.
 */
import { createHmac } from "node:crypto"

import { Schema } from "effect"

export const secretFileName = "local.secret"

/** Where the secret is, and the address and port at which the agent has received the request. */
export const LocalOffer = Schema.StringFromUriComponent.pipe(
  Schema.decodeTo(
    Schema.fromJsonString(Schema.Struct({ file: Schema.String, address: Schema.String, port: Schema.Int }))
  )
)

/** Where on this machine a request arrives. */
export interface Destination {
  readonly address: string
  readonly port: number
}

export const localTokenOf = (secret: string, { address, port }: Destination): string =>
  `local_${createHmac("sha256", secret).update(`${address} ${port}`).digest("base64url")}`
