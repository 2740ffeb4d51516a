using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>get --prefix</c> and <c>get --revision</c>. Entries are printed page by page, so a range may be of any size.
/// </summary>
internal sealed class ScanOptions
{
    private readonly Option<bool> _prefix = StoreInputs.Flag(
        "--prefix", "read all keys with the prefix KEY, which may be empty ('')");
    private readonly Option<bool> _keysOnly = StoreInputs.Flag("--keys-only", "with --prefix: print only the keys");
    private readonly Option<bool> _count = StoreInputs.Flag("--count", "with --prefix: print only the number of keys");
    private readonly Option<bool> _descending = StoreInputs.Flag(
        "--descending", "with --prefix: begin with the last key");
    private readonly Option<long?> _limit = StoreInputs.Number(
        "--limit", "N", "with --prefix: print at most this many keys");
    private readonly Option<long?> _revision = StoreInputs.Number(
        "--revision", "R", $"read the store as of this revision; {StoreInputs.NeedsTotalOrder}");

    public Option[] All => [_prefix, _keysOnly, _count, _descending, _limit, _revision];

    /// <summary>The scan that the options request; null for a basic get.</summary>
    /// <exception cref="UsageException">The options conflict.</exception>
    public Scan? Read(ParseResult parsed, string key, ReadMode? mode, Option file)
    {
        StoreInputs.CheckNeeded(parsed, _prefix, _keysOnly, _count, _descending, _limit);
        StoreInputs.CheckApart(parsed, _prefix, file);
        StoreInputs.CheckApart(parsed, _count, _keysOnly, _descending, _limit);
        var isPrefix = parsed.GetValue(_prefix);
        return !isPrefix && parsed.GetValue(_revision) is null ? null : new Scan(StoreInputs.Range(key, isPrefix))
        {
            KeysOnly = parsed.GetValue(_keysOnly),
            CountOnly = parsed.GetValue(_count),
            Descending = parsed.GetValue(_descending),
            Limit = parsed.GetValue(_limit) ?? 0,
            Revision = parsed.GetValue(_revision) ?? 0,
            Mode = mode,
        };
    }

    public static async Task<int> PrintAsync(CliContext context, StoreCall call, Scan scan)
    {
        var first = await call.ScanAsync(scan);
        scan = scan with { Revision = scan.Revision == 0 ? first.Revision : scan.Revision };
        if (scan.CountOnly)
        {
            return call.Done(first.Count.ToString(CultureInfo.InvariantCulture), WriteTotals);
        }

        var pages = PagesAsync(call, scan, first);
        if (call.IsJson)
        {
            await PrintJsonAsync(context, pages, !scan.KeysOnly, WriteTotals);
            return ExitStatus.Good;
        }

        await foreach (var page in pages)
        {
            var lines = new StringBuilder();
            foreach (var entry in page)
            {
                lines.Append(ValueText.Escape(entry.Key));
                lines.Append(scan.KeysOnly ? "" : $"\t{ValueText.Show(entry.Value.Span)}").Append('\n');
            }

            context.Out.Write(lines.ToString());
        }

        return ExitStatus.Good;

        void WriteTotals(Utf8JsonWriter json)
        {
            json.WriteNumber("revision", scan.Revision);
            if (first.Count == ScanResult.Uncounted)
            {
                json.WriteNull("count");
            }
            else
            {
                json.WriteNumber("count", first.Count);
            }
        }
    }

    private static async IAsyncEnumerable<IReadOnlyList<StoreEntry>> PagesAsync(
        StoreCall call, Scan scan, ScanResult page)
    {
        yield return page.Entries;
        while (page.HasMore && scan.Limit != page.Entries.Count)
        {
            // Another replica may not have reached that revision, whatever the mode of the first page was.
            scan = scan with
            {
                Range = scan.RangeAfter(page.Entries[^1].Key),
                Limit = Math.Max(0, scan.Limit - page.Entries.Count),
                Mode = scan.Revision <= 0 ? scan.Mode : ReadMode.Log,
            };
            page = await call.ScanAsync(scan);
            yield return page.Entries;
        }
    }

    /// <summary>
    /// If a later page fails, the line is left incomplete so that it cannot be mistaken for the full result, and the
    /// outcome follows as the last line.
    /// </summary>
    private static async Task PrintJsonAsync(
        CliContext context, IAsyncEnumerable<IReadOnlyList<StoreEntry>> pages, bool hasValues,
        Action<Utf8JsonWriter> totals)
    {
        try
        {
            using var json = new Utf8JsonWriter(context.Bytes, JsonLine.Options);
            json.WriteStartObject();
            totals(json);
            json.WriteStartArray("entries");
            await foreach (var page in pages)
            {
                foreach (var entry in page)
                {
                    json.WriteStartObject();
                    json.WriteKey("key", entry.Key);
                    StoreCall.WriteEntry(json, entry, hasValues);
                    json.WriteEndObject();
                }

                json.Flush();
            }

            json.WriteEndArray();
            StoreCall.WriteOutcome(json, Outcome.Done, null);
            json.WriteEndObject();
        }
        finally
        {
            context.Out.WriteLine();
        }
    }
}
