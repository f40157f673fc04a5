/** How a TLS connection is told which name its server's certificate must have. */
import { isIP } from "node:net"
import type { ConnectionOptions } from "node:tls"

/**
 * The TLS options that require the server's certificate to have this host name or IP address. Node refuses an IP
 * address as `servername`, because a client may not send one.
 */
export const expectName = (name: string | undefined): Pick<ConnectionOptions, "checkServerIdentity" | "servername"> => {
  if (name === undefined) return {}
  if (isIP(name) === 0) return { servername: name }
  return {
    checkServerIdentity: (_, certificate) => process.getBuiltinModule("node:tls").checkServerIdentity(name, certificate)
  }
}
