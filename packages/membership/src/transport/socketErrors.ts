/** The system's errors about sockets, in words. */

/** The system's code, such as `EADDRINUSE`, or else the message. */
export const codeOf = (error: Error): string =>
  "code" in error && typeof error.code === "string" ? error.code : error.message

/** What a code means, and what to do about it. */
export const explainCode = (code: string): string => {
  switch (code) {
    case "EADDRINUSE":
      return "it is in use; stop the process that holds it or configure another port"
    case "EACCES":
      return "it needs more privileges; configure a port of 1024 or higher"
    case "EADDRNOTAVAIL":
      return "it is not an address of this machine; configure a local address"
    case "ECONNREFUSED":
      return "nothing is listening there"
    default:
      return `the system says ${code}`
  }
}
