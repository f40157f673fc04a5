/**
 * Which failures get a second try. A lost write or a second leader may occur only once, and can show as any assertion
 * or as a poll that times out. And any failure, even of an engine's start, may end a test before its audit. So only
 * files without audits run again.
 */

const ofTheMachine =
  /^(EngineStartFailed:|TimeoutError:|Error: ((listen|bind) EADDRINUSE|not within|(Hook|Test) timed out))/

/** These end-to-end files of the agent test its messages and options. None of them audits writes, leaders or owners. */
const withoutAudits =
  /\/node-agent\/test\/.*\/(apiAccess|breakdowns|check|commands|customEngine|firstContact|idleConnections|nodeFleet|reload|sqlSettings|trouble|tutorial)(\.long)?\.e2e\./

/** `error` has the form "name: message". */
export const mayRunAgain = (file: string, error: string): boolean =>
  /\.(e2e|integration)\.test\.ts$/.test(file) &&
  (file.includes("/test/ui/") || withoutAudits.test(file)) &&
  ofTheMachine.test(error)
