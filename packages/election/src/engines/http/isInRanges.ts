import { BlockList, isIP } from "node:net"

const familyOf = (address: string) => (isIP(address) === 6 ? "ipv6" : "ipv4")

/** Whether a host is an IP address in one of the ranges, such as `10.0.0.0/8`. Entries that are no range are skipped. */
export const isInRanges = (hostname: string, ranges: ReadonlyArray<string>): boolean => {
  const list = new BlockList()
  for (const range of ranges) {
    const [, start = "", bits] = /^(.+)\/(\d{1,3})$/.exec(range) ?? []
    if (isIP(start) !== 0 && Number(bits) <= (isIP(start) === 6 ? 128 : 32))
      list.addSubnet(start, Number(bits), familyOf(start))
  }
  const address = hostname.replace(/^\[(.*)\]$/, "$1")
  return isIP(address) !== 0 && list.check(address, familyOf(address))
}
