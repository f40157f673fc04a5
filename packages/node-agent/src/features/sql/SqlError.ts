/** How the console fails. */
import { Data } from "effect"

import { type CliFailure, exitCode } from "../../cli/exit.ts"
import { type SqlProblem, sqlState } from "./core/SqlProblem.ts"

/** A statement or a connection failed. */
export class SqlError extends Data.TaggedError("SqlError")<{ readonly problem: SqlProblem }> {
  override get message(): string {
    return this.problem.message
  }
}

export const sqlError = (code: string, message: string): SqlError => new SqlError({ problem: { code, message } })

/** The agent did not answer, or refused the caller. */
export const fromCliFailure = ({ code, detail }: CliFailure): SqlError =>
  sqlError(code === exitCode.refused ? sqlState.notPermitted : sqlState.unavailable, detail)
