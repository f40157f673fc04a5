/** Gives a session the settings of its startup message. As in PostgreSQL, they are what RESET and DISCARD ALL return to. */
import { Effect } from "effect"

import type { Message } from "../core/framing.ts"
import { problemIn, stringsMessage } from "../core/messages.ts"
import { settingProblem } from "../core/rewrite.ts"
import { literal } from "../core/tokens.ts"
import { checkLevel } from "../session/answerEngine.ts"
import type { Session } from "../session/Session.ts"
import { SqlError } from "../SqlError.ts"

/** Returns the messages of the engine, which report the new values. Fails for a setting that SET would refuse. */
export const applySettings = Effect.fnUntraced(function* (session: Session, settings: ReadonlyMap<string, string>) {
  const messages: Array<Message> = []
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
  return messages
})
