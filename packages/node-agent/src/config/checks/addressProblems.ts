/** The rule that each address belongs to one node, and each node to one id. */
import { formatHostPort, isWildcard } from "@coterie/membership/hostPort"
import type { Schema } from "effect"

import type { RuntimeConfig } from "../runtimeConfig.ts"

/** What is wrong with the addresses of the peers, compared with each other and with this node's own. */
export const addressProblems = (config: RuntimeConfig): ReadonlyArray<Schema.FilterIssue> => {
  const { membership, node } = config
  const own = ownPlace(config)
  const idAt = new Map<string, string>()
  return membership.peers.flatMap(({ address, id }, index) => {
    if (address === undefined) return []
    const place = placeOf(address)
    const other = idAt.get(place)
    idAt.set(place, id)
    if (other !== undefined && other !== id)
      return [
        {
          path: ["membership", "peers", index, "address"],
          issue: `is also the address of "${other}"; each node needs its own address`
        }
      ]
    return place === own && id !== node.id && membership.peers.every((peer) => peer.id !== node.id)
      ? [
          {
            path: ["node", "id"],
            issue: `"${node.id}" is listed as "${id}" in membership.peers, with this node's address; use one id, in the same letter case`
          }
        ]
      : []
  })
}

const ownPlace = ({ node, peer: { listen } }: RuntimeConfig): string | undefined => {
  if (node.advertise !== undefined) return placeOf(node.advertise)
  return listen.port === 0 || isWildcard(listen.host) ? undefined : placeOf(formatHostPort(listen))
}

/**
 * One spelling for every way to write a place: with or without `http://`, a slash at the end, capitals in the host's
 * name.
 */
const placeOf = (address: string): string => {
  const url = URL.parse(address.includes("://") ? address : `http://${address}`)
  return url === null ? address : `${url.host}${url.pathname.replace(/\/$/, "")}`
}
