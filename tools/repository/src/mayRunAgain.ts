/**
 * Which failures get a second try. A lost write or a second leader may occur only once, and can show as any assertion or as a poll that times
 * out. So this lists the failures that cannot be a broken promise, and all others are final.
 */

const failedSetup = /^(EngineStartFailed:|Error: (listen|bind) EADDRINUSE|Error: Hook timed out)/

const timeout = /^(TimeoutError:|Error: (not within|Test timed out))/

/** `error` has the form "name: message". */
export const mayRunAgain = (file: string, error: string): boolean =>
  /\.(e2e|integration)\.test\.ts$/.test(file) &&
  (failedSetup.test(error) || (file.includes("/test/ui/") && timeout.test(error)))
