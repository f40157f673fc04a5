/** Why a request to an agent got no response. */
import { explainTls } from "../../core/explainTls.ts"

/** Undefined if nothing more is known than that the agent cannot be reached. */
export const explainNoResponse = (endpoint: string, method: string, code: string): string | undefined => {
  if (code !== "ECONNRESET" && code !== "EPIPE") return tlsProblem(endpoint, code)
  const outcome = method === "GET" ? "" : ", and the change may have been made"
  const hint = endpoint.startsWith("http:") ? "; if its api.tls is set, the address begins with https://" : ""
  return `${endpoint} closed the connection${outcome}${hint}`
}

export const tlsProblem = (endpoint: string, code: string): string | undefined =>
  explainTls({ address: endpoint }, code, "specify its CA with --ca-file or COTERIE_CA_FILE")

/** The innermost code: clients wrap what the system said. */
export const codeOf = (cause: unknown): string => {
  if (!(cause instanceof Error)) return ""
  return codeOf(cause.cause) || ("code" in cause ? String(cause.code) : "")
}
