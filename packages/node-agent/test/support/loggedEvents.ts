import { Logger, References } from "effect"

/** A logger, and the fields of the lines that it has seen for this event. */
export const loggedEvents = (event: string) => {
  const lines: Array<Record<string, string>> = []
  const logger = Logger.make(({ fiber, message }) => {
    const fields = { ...fiber.getRef(References.CurrentLogAnnotations), ...[message].flat()[1] }
    if (fields.event === event) lines.push(fields)
  })
  return { lines, layer: Logger.layer([logger]) }
}
