// The part of `Scripted` that serves `node.results`, within the real limits.
import { Failure, bytes } from './sent.js';

/** @typedef {import('./results.js').NodeValue} NodeValue */
/** @typedef {import('./results.js').ResultsHost} ResultsHost */

const MIN_VALUE_LIMIT_BYTES = 8 << 10;
const MAX_VALUE_BYTES_OF_RUN = 4 << 20;
const MAX_VALUE_BYTES_OF_STAGE = 64 << 20;
const MAX_FINDING_BYTES = 1_000;
const MAX_REPORT_BYTES_OF_RUN = 4 << 20;
const MAX_REPORT_BYTES_OF_STAGE = 32 << 20;
const TEXT_OVERHEAD_BYTES = 32;

/** @type {(subject: string, size: number, limit: number) => void} */
function checkSize(subject, size, limit) {
  if (size > limit) throw new Failure('too-large', `${subject} would have ${size} bytes, but the limit is ${limit}`);
}

export class ScriptedResults {
  #next;
  // A host without a cluster takes only the size that fits every ring.
  #valueLimit = MIN_VALUE_LIMIT_BYTES;
  #reportBytes = 0;
  #reportLimit = MAX_REPORT_BYTES_OF_RUN;
  /** @type {unknown} */
  value;
  /** @type {import('./testing.js').ReportItem[]} */
  report = [];
  /**
   * The answers that the host's cluster knows.
   * @type {{ targets: string[], stages: Map<string, NodeValue[]> } | undefined}
   */
  jobResults;

  /** @param {(call: string) => unknown} next Returns the reply to the script's next call. */
  constructor(next) {
    this.#next = next;
  }

  /** @param {number} targetCount */
  beginRun(targetCount) {
    [this.value, this.report, this.#reportBytes] = [undefined, [], 0];
    const share = Math.min(MAX_VALUE_BYTES_OF_RUN, Math.floor(MAX_VALUE_BYTES_OF_STAGE / targetCount));
    this.#valueLimit = Math.max(MIN_VALUE_LIMIT_BYTES, share);
    this.#reportLimit = Math.min(MAX_REPORT_BYTES_OF_RUN, Math.floor(MAX_REPORT_BYTES_OF_STAGE / targetCount));
  }

  jobTargets = () => this.jobResults?.targets.slice() ?? this.#next('results targets');

  /** @type {ResultsHost['setValue']} */
  setValue = (json) => {
    checkSize("the run's value", bytes(json).length, this.#valueLimit);
    this.value = JSON.parse(json);
  };

  /** @type {(stage: string, call: string) => import('./results.js').EncodedValue[]} */
  #values = (stage, call) => {
    const results = this.jobResults?.stages.get(stage) ?? /** @type {NodeValue[]} */ (this.#next(call));
    return results.map(({ node, status, value }) => ({ node, status, json: JSON.stringify(value) }));
  };

  /** @type {ResultsHost['stageValues']} */
  stageValues = (stage) => this.#values(stage, `results values ${stage}`);

  /** @type {ResultsHost['valueOfNode']} */
  valueOfNode = (stage, key) => {
    const found = this.#values(stage, `results value-of ${stage} ${key}`).find(({ node }) => node === key);
    if (!found) throw new Failure('invalid', `"${key}" is not a target`);
    return found;
  };

  /** @type {(item: import('./testing.js').ReportItem, texts: string[]) => void} */
  #add = (item, texts) => {
    const size = texts.reduce((sum, text) => sum + bytes(text).length + TEXT_OVERHEAD_BYTES, this.#reportBytes);
    checkSize("this run's part of the report", size, this.#reportLimit);
    this.#reportBytes = size;
    this.report.push(item);
  };

  /** @type {ResultsHost['printText']} */
  printText = (text) => this.#add({ text }, [text]);

  /** @type {ResultsHost['printTable']} */
  printTable = (columns, rows) => {
    if (!columns.length || rows.some((row) => row.length !== columns.length)) {
      throw new Failure('invalid', 'a table needs columns, and each row needs one cell for each column');
    }
    this.#add({ table: { columns, rows } }, [columns, ...rows].flat());
  };

  /** @type {ResultsHost['addFinding']} */
  addFinding = (finding) => {
    if (!finding.trim()) throw new Failure('invalid', 'a finding needs a text');
    checkSize('a finding', bytes(finding).length, MAX_FINDING_BYTES);
    this.#add({ finding }, [finding]);
  };
}
