/** A reason not to go on that the person who releases can remove. */

/** Its message says what is wrong and what to do. */
export class Refusal extends Error {}

/** Runs a script. A refusal ends it with its message and exit code 1, without a stack trace. */
export const runScript = async (script: () => void | Promise<void>): Promise<void> => {
  try {
    await script()
  } catch (error) {
    if (!(error instanceof Refusal)) throw error
    console.error(error.message)
    process.exitCode = 1
  }
}
