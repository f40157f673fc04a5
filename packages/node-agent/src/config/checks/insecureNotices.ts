/**
 * Warnings about what a configuration exposes to anyone who reaches a port. The exposure may be intended, so it is only
 * logged at each start.
 */
import { formatHostPort, isLoopback } from "@coterie/membership/internal/hostPort"

import { arePeersProven } from "../peerTrust.ts"
import type { RuntimeConfig } from "../runtimeConfig.ts"

/** A warning, and its word for scripts. */
export interface InsecureNotice {
  readonly event: "insecure.api" | "insecure.peer"
  readonly notice: string
}

/** A warning for each insecure setting. */
export const insecureNotices = (config: RuntimeConfig): ReadonlyArray<InsecureNotice> => [
  ...apiNotices(config.api).map((notice) => ({ event: "insecure.api", notice }) as const),
  ...peerNotices(config).map((notice) => ({ event: "insecure.peer", notice }) as const)
]

const apiNotices = (api: RuntimeConfig["api"]): ReadonlyArray<string> => {
  const where = formatHostPort(api.ops)
  const isOpen = !isLoopback(api.ops.host)
  return [
    ...(isOpen && api.tokens_file === undefined
      ? [
          `anyone who reaches ${where} can read, because api.allowPlaintext is set; set api.tokens_file to require a token`
        ]
      : []),
    ...(isOpen && api.tls === undefined
      ? [`${where} has no TLS, because api.allowPlaintext is set: responses and tokens cross the network unencrypted`]
      : []),
    ...(api.grantEveryLocalUser === undefined
      ? []
      : [
          `every user of this machine, and every caller of a proxy on it, has the role ${api.grantEveryLocalUser} without a token, because api.grantEveryLocalUser is set`
        ]),
    ...(api.allowRemoteChanges
      ? [
          `anyone who reaches ${where} can drain this node, transfer leadership, move slots and mark dead members as left; give operators a token instead (api.tokens_file)`
        ]
      : [])
  ]
}

const peerNotices = (config: RuntimeConfig): ReadonlyArray<string> => {
  if (arePeersProven(config)) return []
  if (isLoopback(config.peer.listen.host))
    return config.api.tokens_file === undefined
      ? []
      : ["every user of this machine can pose as a peer, despite api.tokens_file; set membership.keys_file"]
  return [
    "peers are trusted without keys; keep peer.listen on a network that only they can reach" +
      (config.membership.keys === undefined ? "" : ", and remove membership.plaintext when all nodes have their keys")
  ]
}
