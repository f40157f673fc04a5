/** Reads the parts of an address as it was written, and chooses the address of a new agent. */

/** The host of `host:port` or of a URL, IPv6 in brackets; undefined for none and for "all addresses". */
export const hostIn = (address = ""): string | undefined => {
  const host = /^(?:\w+:\/\/)?(\[[^\]]+\]|[^:/]+)/.exec(address)?.[1]
  return host === "0.0.0.0" || host === "[::]" ? undefined : host
}

export const portIn = (address: string): number => Number(/:(\d+)\/?$/.exec(address)?.[1] ?? 0)
export const withPlace = (address: string, place: string): string => address.replace(/^(\w+:\/\/)?[^/]*/, `$1${place}`)

/** All loopback addresses are one machine, whose agents all answer commands on 127.0.0.1. */
const machineOf = (address: string) => hostIn(address)?.replace(/^(127\.[\d.]+|localhost|\[::1\])$/, "")

/** The old agent's port on the new host, or the next one that no agent has on that machine, ten apart as with `init`. */
export const newAgentAddress = (old: string, host: string, taken: ReadonlyArray<string | undefined>): string => {
  if (hostIn(old) === host && !taken.includes(old)) return old
  const ports = new Set(taken.flatMap((one = "") => (machineOf(one) === machineOf(host) ? [portIn(one)] : [])))
  let port = portIn(old)
  while (ports.has(port)) port += 10
  return withPlace(old, `${host}:${port}`)
}
