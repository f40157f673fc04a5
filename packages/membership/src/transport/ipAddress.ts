/** Addresses of the UDP transport: `10.0.0.7:7946` or `[2001:db8::7]:7946`. */
import { isIP } from "node:net"

import { type HostPort, parseHostPort } from "../platform/hostPort.ts"

/** Most characters of an address: the largest request has to fit the smallest packet. */
const addressCharactersMax = 64

/** The parts of an address that can be sent to, or undefined when the text is none. */
export const parseIpAddress = (text: string): HostPort | undefined => {
  const parts = text.length <= addressCharactersMax ? parseHostPort(text) : undefined
  return parts !== undefined && isIP(parts.host) !== 0 ? parts : undefined
}
