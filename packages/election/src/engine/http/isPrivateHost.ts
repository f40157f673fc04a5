/** Whether a host is on this machine or in a private network, where a proxy for the internet does not lead. */
import dns from "node:dns/promises"
import { BlockList, isIP } from "node:net"

import { Effect } from "effect"

/** Loopback, unspecified, private, shared (as mesh VPNs use it) and link-local. */
const subnets = [
  [
    "127.0.0.0/8",
    "0.0.0.0/8",
    "10.0.0.0/8",
    "172.16.0.0/12",
    "192.168.0.0/16",
    "100.64.0.0/10",
    "169.254.0.0/16"
  ],
  ["::/127", "fc00::/7", "fe80::/10"]
].flat()

const familyOf = (address: string) => (isIP(address) === 6 ? "ipv6" : "ipv4")

const isPrivateAddress = (address: string): boolean => {
  const list = new BlockList()
  for (const [start = "", bits] of subnets.map((subnet) => subnet.split("/")))
    list.addSubnet(start, Number(bits), familyOf(start))
  return list.check(address, familyOf(address))
}

/** Names that count as private even while they do not resolve, as the name of a stopped container does not. */
const privateName = /^[^.]+\.?$|\.(localhost|local|internal|svc|home\.arpa)\.?$/

/** Takes the `hostname` of a URL. A name that does not resolve within 1 s is not private: behind a proxy, often only the proxy resolves names. */
export const isPrivateHost = (hostname: string): Effect.Effect<boolean> => {
  const host = hostname.replace(/^\[(.*)\]$/, "$1")
  if (isIP(host) !== 0) return Effect.sync(() => isPrivateAddress(host))
  if (privateName.test(host)) return Effect.succeed(true)
  return Effect.tryPromise(() => dns.lookup(host, { all: true })).pipe(
    Effect.timeout("1 second"),
    Effect.map((found) => found.some(({ address }) => isPrivateAddress(address))),
    Effect.orElseSucceed(() => false)
  )
}
