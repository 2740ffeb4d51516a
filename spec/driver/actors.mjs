// The present build against the specifications: right runs are allowed, tampered ones and those of planted bugs not.
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { SPEC } from './quint.mjs'
import { census, read, replay } from './replay.mjs'

const PAXI = join(SPEC, '../src/Paxi.Node/bin/Release/net11.0/paxi.dll')
const TESTS = join(SPEC, '../tests/Paxi.Protocols.Tests/bin/Release/net11.0/Paxi.Protocols.Tests.dll')

/** These seeds draw majorities and flexible quorums; rows, fz = 0 and fz = 1. */
const RUNS = [
  { algorithm: 'paxos', zones: 1, nodes: 5, first: 1, last: 3 },
  { algorithm: 'wpaxos', zones: 3, nodes: '3,3,3', first: 21, last: 24 },
]

/** What StepExportTests writes, and the action that must be refused. */
const BUGS = {
  'vote below the promise': /^vote/,
  'vote of the lowest ballot taken': /^propose/,
  'quorums that do not intersect': /^lead/,
  'catch-up with undecided votes': /decide/,
  'thief that skips what was accepted': /^propose/,
  'stealing without the ballot check': /^(promise|vote)/,
  'grid quorums as the paper prints them': /^(own|propose)|decide/,
}

const TAMPERINGS = [
  ['a decision for another batch', /decide/, steps => steps.map(s => s.step === 'decide' ? { ...s, batch: '?' } : s)],
  ['no promise but the own', /^(lead|own)/, steps => steps.filter(s => s.step !== 'promise' || isOwn(s))],
  ['no vote but the own', /decide/, steps => steps.filter(s => s.step !== 'vote' || isOwn(s))],
]

const isOwn = step => step.ballot.endsWith(`.${step.replica}`)
const show = refusal => refusal ? `line ${refusal.step.line} is refused: ${refusal.action}` : 'all is allowed'

/** Starts the simulations, which write to `directory`. Resolves to what went wrong in them. */
export function simulate(directory, signal) {
  const missing = [PAXI, TESTS].find(path => !existsSync(path))
  if (missing) throw new Error(`${missing} is missing; dotnet build -c Release makes it`)
  const env = { ...process.env, PAXI_STEPS: directory, DOTNET_TieredPGO: '0' }
  const options = { signal, timeout: 2_400_000, env }
  const dotnet = (...words) => new Promise(resolve =>
    execFile('dotnet', words, options, (error, output) => resolve(error ? [`${error.message}${output}`] : [])))
  return Promise.all([
    dotnet('test', TESTS, '--filter', 'StepExportTests.A_run_that_fails'),
    ...RUNS.map(run => dotnet(PAXI, 'simulate', '--algorithm', run.algorithm, '--zones', run.zones, '--nodes', run.nodes,
      '--seeds', `${run.first}..${run.last}`, '--ops', 100, '--clients', 6, '--set', 'placement = []', '--steps', directory)),
  ]).then(problems => problems.flat())
}

export async function judge(run, report) {
  const name = `${run.algorithm}, seed ${run.seed}`
  const ends = { 'start': 'a new epoch', 'lose disk': 'a lost disk', 'create': 'a key of a range' }
  const end = run.cut ? ` before ${ends[run.cut.step]} in line ${run.cut.line}` : ''
  if (run.steps.every(s => s.step === 'start')) return report(false, `${name}: nothing to judge${end}`)
  const refusal = await replay(run)
  const hint = run.algorithm === 'wpaxos' && run.transactions ? ' (it has transactions, which are not specified)' : ''
  report(!refusal, `${name}: ${refusal ? show(refusal) + hint : `all ${run.steps.length} steps${end} are allowed`}`)
}

export async function judgeAll(directory, report) {
  const mustRefuse = async (name, run, expected) => {
    const refusal = await replay(run)
    report(expected.test(refusal?.action ?? ''), `${run.algorithm}, ${name}: ${show(refusal)}`)
  }
  for (const { algorithm, first, last } of RUNS) {
    const runs = []
    for (let seed = first; seed <= last; seed++) runs.push(read(join(directory, `${algorithm}-${seed}.jsonl`)))
    for (const run of runs) await judge(run, report)
    const counts = runs.map(census)
    const sums = Object.keys(counts[0]).map(what => [counts.reduce((sum, count) => sum + count[what], 0), what])
    report(sums.every(([sum]) => sum > 0), `${algorithm}, in these: ${sums.map(sum => sum.join(' ')).join(', ')}`)
    const run = runs.at(-1)
    for (const [name, expected, tamper] of TAMPERINGS) {
      await mustRefuse(`tampered, ${name}`, { ...run, steps: tamper(run.steps) }, expected)
    }
  }
  for (const [name, expected] of Object.entries(BUGS)) {
    await mustRefuse(`planted, ${name}`, read(join(directory, `${name}.jsonl`)), expected)
  }
}
