/** One client of the listener, from its login to its end. */
import { createHash, randomBytes, timingSafeEqual } from "node:crypto"
import type { Socket } from "node:net"

import { Effect, Queue } from "effect"

import { encodeMessages, int32, type Message } from "../core/framing.ts"
import { messageBytesMax, openingOf, problemIn, problemMessage, stringsMessage, stringsOf } from "../core/messages.ts"
import { settingProblem } from "../core/rewrite.ts"
import { sqlState } from "../core/SqlProblem.ts"
import { literal } from "../core/tokens.ts"
import type { StartEngine } from "../engine/engineStarter.ts"
import { messageReader } from "../messageReader.ts"
import { checkLevel } from "../session/answerEngine.ts"
import { makeSession, type Session, type SessionOptions, startupMessage } from "../session/Session.ts"
import { SqlError, sqlError } from "../SqlError.ts"

/** What the connections of a listener share. */
export interface Listener extends SessionOptions {
  readonly password: string
  readonly takeEngine: StartEngine
  /**
   * The clients that have logged in, by the key that cancels their query. A client has no session while its engine is
   * starting.
   */
  readonly sessions: Map<string, Session | undefined>
}

/** Each connection has its own engine, which takes about 200 MB. */
const connectionsMax = 4

/** As in PostgreSQL. */
const loginBytesMax = 10_000
const loginTimeout = "10 seconds"

/** Query, the messages of the extended protocol, and Terminate. */
const clientTypes = "QPBDECHSX"
/** No table accepts COPY FROM. As in PostgreSQL, the data that follows a refused COPY is dropped. */
const copyTypes = "dcf"

type Client = ReturnType<typeof clientOf>

const clientOf = (socket: Socket) => {
  // After an error, the reader sees the end of the stream.
  socket.on("error", () => undefined)
  const write = (bytes: Buffer) =>
    Effect.callback<void>((resume) => void socket.write(bytes, () => resume(Effect.void)))
  return {
    read: messageReader(socket),
    write,
    send: (messages: ReadonlyArray<Message>) => (messages.length === 0 ? Effect.void : write(encodeMessages(messages))),
    /** Waits until the client closes, because closing a socket with unread bytes would discard the error on its way. */
    finish: Effect.callback<void>((resume) => {
      if (socket.closed) return resume(Effect.void)
      socket.once("close", () => resume(Effect.void))
      socket.removeAllListeners("readable").end().resume()
    })
  }
}

/** Ends with the connection. Its engine, and with it an open transaction, ends first. */
export const serveConnection = (socket: Socket, listener: Listener) => {
  const client = clientOf(socket)
  return Effect.scoped(runConnection(client, listener)).pipe(
    Effect.catch(({ problem }) =>
      Effect.timeoutOption(Effect.andThen(client.send([problemMessage("FATAL", problem)]), client.finish), "2 seconds")
    ),
    Effect.ensuring(Effect.sync(() => socket.destroy()))
  )
}

const runConnection = Effect.fnUntraced(function* (client: Client, listener: Listener) {
  const { sessions } = listener
  const settings = yield* Effect.timeoutOrElse(logIn(client, listener), {
    duration: loginTimeout,
    orElse: () => sqlError(sqlState.protocolViolation, `no authentication within ${loginTimeout}`)
  })
  if (settings === undefined) return
  if (sessions.size >= connectionsMax)
    return yield* sqlError(
      sqlState.tooManyConnections,
      `too many connections: the console serves ${connectionsMax} at a time; close one, or make the pool smaller`
    )
  const secret = Buffer.concat([int32(process.pid), randomBytes(4)])
  const key = secret.toString("hex")
  sessions.set(key, undefined)
  yield* Effect.addFinalizer(() => Effect.sync(() => sessions.delete(key)))
  // Reading goes on during a query, so that the engine of a client that is gone ends at once.
  const inbox = yield* Queue.bounded<Message>(16)
  const serve = Effect.gen(function* () {
    const session = makeSession(yield* listener.takeEngine, listener)
    sessions.set(key, session)
    yield* client.send([
      ...(yield* startSession(session, settings)),
      { type: "K", body: secret },
      { type: "Z", body: Buffer.from("I") }
    ])
    for (let message = yield* Queue.take(inbox); message.type !== "X"; message = yield* Queue.take(inbox))
      yield* session.run(message, client.send)
  })
  yield* Effect.raceFirst(serve, receive(client, inbox))
})

const receive = Effect.fnUntraced(function* (client: Client, inbox: Queue.Queue<Message>) {
  for (;;) {
    const message = yield* client.read({ types: clientTypes + copyTypes, bytesMax: messageBytesMax })
    if (message === undefined) return
    if (!copyTypes.includes(message.type)) yield* Queue.offer(inbox, message)
    // Messages before a Terminate still run, even if the client does not wait for them.
    if (message.type === "X") return yield* Effect.never
  }
})

/** Returns the settings that the client asks for; undefined if it has left, or only came to cancel a query. */
const logIn = Effect.fnUntraced(function* (client: Client, { password, sessions }: Listener) {
  for (;;) {
    const first = yield* client.read({ types: "", bytesMax: loginBytesMax })
    if (first === undefined) return undefined
    const opening = openingOf(first)
    if ("code" in opening) return yield* new SqlError({ problem: opening })
    if (opening._tag === "Cancel") return yield* Effect.as(sessions.get(opening.key)?.cancel ?? Effect.void, undefined)
    if (opening._tag === "Encryption") {
      yield* client.write(Buffer.from("N"))
      continue
    }
    yield* client.send([...opening.negotiation, { type: "R", body: int32(cleartextPassword) }])
    const answer = yield* client.read({ types: "pX", bytesMax: loginBytesMax })
    if (answer?.type !== "p") return undefined
    if (timingSafeEqual(digest(stringsOf(answer.body)[0] ?? ""), digest(password))) return opening.settings
    return yield* sqlError(
      sqlState.invalidPassword,
      "password authentication failed; use the password that coterie sql --listen printed, or that of its COTERIE_SQL_PASSWORD"
    )
  }
})

const cleartextPassword = 3

const digest = (text: string): Buffer => createHash("sha256").update(text).digest()

/**
 * Starts the session with the settings of the client's startup message. As in PostgreSQL, RESET and DISCARD ALL return
 * to those values. Returns AuthenticationOk and the server's parameters. Fails for a setting that SET would refuse.
 */
const startSession = Effect.fnUntraced(function* (session: Session, settings: ReadonlyMap<string, string>) {
  const messages: Array<Message> = []
  yield* session.run(startupMessage, (more) => Effect.sync(() => void messages.push(...more)))
  const query = (text: string) =>
    session.run(stringsMessage("Q", text), (more) => {
      messages.push(...more)
      const error = more.find(({ type }) => type === "E")
      return error === undefined ? Effect.void : Effect.fail(new SqlError({ problem: problemIn(error) }))
    })
  for (const [name, value] of settings) {
    const problem = settingProblem(name, value, checkLevel)
    if (problem !== undefined) return yield* new SqlError({ problem })
    // `setDefault` cannot report an error, so the value is tried first.
    yield* query(`BEGIN; SELECT set_config(${literal(name)}, ${literal(value)}, true); ROLLBACK; BEGIN`)
    yield* session.setDefault(name, value)
    yield* query("COMMIT")
  }
  return messages.filter(({ type }) => type === "R" || type === "S")
})
