using System.Globalization;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Checks;

/// <summary>
/// Formats commands and replies. Two replies are equal if their texts are, because the text has every checked field.
/// </summary>
internal static class StoreText
{
    public static string Of(Command command) => command switch
    {
        Get get => $"get {get.Key}",
        Set set => $"set {set.Key} {Of(set.Value)}",
        Delete delete => $"delete {delete.Key}",
        CompareAndSet swap => $"cas {swap.Key} {Of(swap.Expected)} {Of(swap.Value)}",
        Transact all => $"txn {List(all.Commands, Of)}",
        Put put => $"put {put.Key} {(put.KeepsValue ? "its value" : Of(put.Value))}{Option("lease", put.Lease)}"
            + Flag("with its lease", put.KeepsLease),
        DeleteRange delete => $"delete {Of(delete.Range)}",
        Scan scan => $"scan {Of(scan.Range)}{Option("at", scan.Revision)}{Option("limit", scan.Limit)}"
            + Flag($"by {scan.SortBy}", scan.SortBy != EntryField.Key) + Flag("descending", scan.Descending)
            + Flag("keys", scan.KeysOnly) + Flag("count", scan.CountOnly)
            + Option("mod from", scan.MinModRevision) + Option("mod to", scan.MaxModRevision)
            + Option("create from", scan.MinCreateRevision) + Option("create to", scan.MaxCreateRevision),
        Conditional all => $"when {List(all.When, Of)} then {List(all.Then, Of)} else {List(all.Else, Of)}",
        Compact compact => Text($"compact {compact.Revision}"),
        ReadChanges read when WatchHold.ChannelOf(read) is not null =>
            Text($"wait for changes of {List(read.Ranges.Skip(1).ToList(), Of)} from {read.FromRevision}"),
        ReadChanges read => Text($"changes of {List(read.Ranges, Of)} from {read.FromRevision}"),
        GrantLease grant => Text($"grant {grant.TimeToLive.TotalMilliseconds} ms{Option("as", grant.Id)}"),
        RenewLeases renew => $"renew {List(renew.Ids, Of)}",
        RevokeLease revoke => Text($"revoke {revoke.Id}"),
        GetLease get => Text($"lease {get.Id}"),
        ListLeases => "leases",
        _ => command.GetType().Name,
    };

    public static string Of(Reply reply) => reply switch
    {
        { Store: { } result } => Of(result),
        { Outcome: not Outcome.Done } => $"{reply.Outcome}: {reply.Error}",
        { Parts: { } parts } => List(parts, Of),
        _ => Of(reply.Value) + Flag("swapped", reply.Swapped),
    };

    public static string Of(StoreResult result) => result switch
    {
        ScanResult scan => Text($"{List(scan.Entries, Of)} of {scan.Count}{Flag("and more", scan.HasMore)} "),
        PutResult put => $"replaced {Of(put.Previous)} ",
        DeleteResult delete => Text($"deleted {delete.Deleted} {List(delete.Previous, Of)} "),
        ConditionalResult all => $"{(all.Succeeded ? "then" : "else")} {List(all.Results, Of)} ",
        ChangesResult page =>
            Text($"{List(page.Changes, Of)} next {page.NextRevision}{Option("index", page.NextIndex)} "),
        LeaseResult lease =>
            Text($"lease {lease.Id} of {lease.TimeToLive.TotalMilliseconds} ms {List(lease.Keys, key => key)} "),
        RenewResult renewed => $"{List(renewed.TimesToLive, span => Text($"{span.TotalMilliseconds} ms"))} ",
        LeasesResult leases => $"{List(leases.Ids, Of)}{Flag("and more", leases.HasMore)} ",
        StoreStatus status => Text($"oldest {status.OldestRevision}, {status.Keys} keys, {status.Leases} leases "),
        StoreRefusal refusal => Text($"refused: {refusal.Fault}, oldest {refusal.OldestRevision} "),
        _ => "",
    } + Text($"@{result.Revision}");

    public static string Of(StoreEntry? entry) =>
        entry is null
            ? "nothing"
            : Text($"{entry.Key}={Of(entry.Value)} c{entry.CreateRevision} m{entry.ModRevision} ")
                + Text($"v{entry.Version}{Option("lease", entry.Lease)}");

    public static string Of(KeyChange change) => Text(
        $"{change.Revision}: {(change.Entry is null ? $"{change.Key} gone" : Of(change.Entry))}")
        + (change.Previous is null ? "" : $" after {Of(change.Previous)}");

    private static string Of(Condition condition) =>
        $"{Of(condition.Range)} {condition.Field} {condition.Relation} "
        + (condition.Field == EntryField.Value ? Of(condition.Value) : Of(condition.Number));

    private static string Of(KeyRange range) => range.ToString().Replace("\0", @"\0", StringComparison.Ordinal);

    private static string Of(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>The padding of a large value is shown as a count.</summary>
    private static string Of(ReadOnlyMemory<byte>? value)
    {
        if (value is not { } bytes)
        {
            return "absent";
        }

        var head = bytes.Span.TrimEnd((byte)'-');
        return $"\"{Encoding.UTF8.GetString(head)}\"{Option("and dashes", bytes.Length - head.Length)}";
    }

    private static string List<T>(IEnumerable<T> items, Func<T, string> text) =>
        $"[{string.Join(", ", items.Select(text))}]";

    private static string Option(string name, long number) => number == 0 ? "" : $" {name} {Of(number)}";

    private static string Flag(string name, bool isSet) => isSet ? $" {name}" : "";

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
