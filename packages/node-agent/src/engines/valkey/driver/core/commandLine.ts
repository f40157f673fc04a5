/** How a shell reaches a server with the client that comes with it. */
import { shellWord } from "@coterie/election/rules"

import { parseAddress } from "./replies.ts"
import type { ServerVersion } from "./settings.ts"

/** The name of the server's command-line client. */
export const clientOf = ({ name }: ServerVersion): string => (name === "Valkey" ? "valkey-cli" : "redis-cli")

/** The client's flags for an address. A server may announce any text as its host. */
export const addressFlags = (address: string): string => {
  if (address.startsWith("/")) return `-s ${shellWord(address)}`
  const { host, port } = parseAddress(address)
  return `-h ${shellWord(host)} -p ${port}`
}
