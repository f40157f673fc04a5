/** How a shell reaches a server with the client that comes with it. */
import { parseAddress } from "./replies.ts"
import type { ServerVersion } from "./settings.ts"

/** The name of the server's command-line client. */
export const clientOf = ({ name }: ServerVersion): string => (name === "Valkey" ? "valkey-cli" : "redis-cli")

/** The client's options for an address. */
export const addressFlags = (address: string): string => {
  if (address.startsWith("/")) return `-s ${quote(address)}`
  const { host, port } = parseAddress(address)
  return `-h ${quote(host)} -p ${port}`
}

/** One word for the shell. A server may announce any text as its host. */
export const quote = (word: string): string =>
  /^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`
