/** Where peers reach this node, as far as the configuration says. */
import { isIP } from "node:net"

import { parseHostPort } from "@coterie/membership/internal/hostPort"

import type { RuntimeConfig } from "./runtimeConfig.ts"

/**
 * `node.advertise`, or this node's own entry among the peers, with SWIM only when that is an IP address; undefined when
 * neither is given, and the listener's address must do.
 */
export const ownAddress = (config: Pick<RuntimeConfig, "membership" | "node">): string | undefined => {
  const { membership, node } = config
  const listed = membership.peers.find(({ id }) => id === node.id)?.address
  const usable = listed === undefined || config.membership.mode !== "swim" || isIpAddress(listed)
  return node.advertise ?? (usable ? listed : undefined)
}

/** Whether the text is an IP address and a port. */
export const isIpAddress = (text: string): boolean => isIP(parseHostPort(text)?.host ?? "") !== 0
