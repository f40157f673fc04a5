/**
 * The few messages of PostgreSQL's protocol that the console reads or writes itself. It passes all others on as they
 * are.
 */
import { int32, type Message, violation } from "./framing.ts"
import type { SqlProblem } from "./SqlProblem.ts"

/** Maximum size of a client's message. */
export const messageBytesMax = 1_048_576

/** A message that consists of these strings. */
export const stringsMessage = (type: string, ...strings: ReadonlyArray<string>): Message => ({
  type,
  body: Buffer.from(strings.map((text) => `${text.replaceAll("\0", "\ufffd")}\0`).join(""))
})

/** The strings of which a body consists. */
export const stringsOf = (body: Buffer): ReadonlyArray<string> => body.toString().split("\0").slice(0, -1)

/** An error or a notice. `FATAL` tells the client that the connection ends. */
export const problemMessage = (
  severity: "ERROR" | "FATAL" | "NOTICE" | "WARNING",
  { code, detail, hint, message, position }: SqlProblem
): Message => {
  const fields = Object.entries({
    S: severity,
    V: severity,
    C: code,
    M: message,
    D: detail,
    H: hint,
    P: position
  })
  const type = severity === "ERROR" || severity === "FATAL" ? "E" : "N"
  return stringsMessage(type, ...fields.flatMap(([key, value]) => (value === undefined ? [] : `${key}${value}`)), "")
}

/** What an error or a notice says. */
export const problemIn = ({ body }: Message): SqlProblem & { readonly severity: string } => {
  const fields = new Map(stringsOf(body).map((field) => [field.slice(0, 1), field.slice(1)]))
  return {
    severity: fields.get("V") ?? "ERROR",
    code: fields.get("C") ?? "",
    message: fields.get("M") ?? "",
    detail: fields.get("D"),
    hint: fields.get("H"),
    position: fields.has("P") ? Number(fields.get("P")) : undefined
  }
}

/** The same error with its position translated. */
export const withPosition = ({ body, type }: Message, translate: (position: number) => number): Message =>
  stringsMessage(
    type,
    ...stringsOf(body).map((field) => (field.startsWith("P") ? `P${translate(Number(field.slice(1)))}` : field))
  )

/**
 * The SQL of a Query or a Parse, and the same message with other SQL. Undefined for any other message, and for one that
 * is cut short.
 */
export const queryIn = ({
  body,
  type
}: Message): { readonly text: string; readonly withText: (text: string) => Message } | undefined => {
  if (type !== "Q" && type !== "P") return undefined
  const start = type === "P" ? body.indexOf(0) + 1 : 0
  const end = body.indexOf(0, start)
  if (end < 0) return undefined
  return {
    text: body.toString("utf8", start, end),
    withText: (text) => ({
      type,
      body: Buffer.concat([body.subarray(0, start), Buffer.from(text), body.subarray(end)])
    })
  }
}

/** What a client may send first. */
export type Opening =
  | { readonly _tag: "Encryption" }
  | { readonly _tag: "Cancel"; readonly key: string }
  | {
      readonly _tag: "Startup"
      readonly settings: ReadonlyMap<string, string>
      readonly negotiation: ReadonlyArray<Message>
    }

/** Version 3.0 of the protocol. */
export const protocolVersion = 0x3_00_00

const cancelCode = 80_877_102
/** TLS and GSSAPI. */
const encryptionCodes: ReadonlySet<number> = new Set([80_877_103, 80_877_104])

/** Parameters of a startup that are no settings, or that the console does not change: it always speaks UTF-8. */
const ignored: ReadonlySet<string> = new Set(["user", "database", "options", "replication", "client_encoding"])

/** Reads a client's first message. */
export const openingOf = ({ body }: Message): Opening | SqlProblem => {
  if (body.length < 4) return violation("the startup message is too short")
  const code = body.readUInt32BE()
  if (encryptionCodes.has(code)) return { _tag: "Encryption" }
  if (code === cancelCode) return { _tag: "Cancel", key: body.toString("hex", 4) }
  if (code >>> 16 !== 3)
    return violation(`unsupported protocol ${code >>> 16}.${code & 0xff_ff}; the console speaks 3.0`)
  const strings = stringsOf(body.subarray(4))
  const pairs = strings.flatMap((name, index) =>
    index % 2 === 0 && name !== "" ? [[name.toLowerCase(), strings[index + 1] ?? ""] as const] : []
  )
  const extensions = pairs.map(([name]) => name).filter((name) => name.startsWith("_pq_."))
  const options = optionsIn(pairs.find(([name]) => name === "options")?.[1] ?? "")
  const declined = Buffer.concat([
    int32(protocolVersion),
    int32(extensions.length),
    stringsMessage("", ...extensions).body
  ])
  return {
    _tag: "Startup",
    settings: new Map([...options, ...pairs].filter(([name]) => !ignored.has(name) && !name.startsWith("_pq_."))),
    negotiation: code === protocolVersion && extensions.length === 0 ? [] : [{ type: "v", body: declined }]
  }
}

/** The settings in `-c name=value --name=value`, as PGOPTIONS has them. */
const optionsIn = (options: string): ReadonlyArray<readonly [string, string]> =>
  (options.match(/(?:\\.|\S)+/gs) ?? []).flatMap((word) => {
    const [, name, value = ""] = /^(?:-c|--)?([^=]+)=(.*)$/s.exec(word.replaceAll(/\\(.)/gs, "$1")) ?? []
    return name === undefined ? [] : [[name.toLowerCase().replaceAll("-", "_"), value] as const]
  })
