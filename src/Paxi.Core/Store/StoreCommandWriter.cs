using System.Diagnostics;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// A <see cref="StoreCommand"/> as bytes: its <see cref="StoreCode"/>, and then as below. Numbers are the varints of
/// their 64 bits, times are in units of 100 ns, flags are the bits of one byte from the lowest, and a list follows its
/// count.
/// <code>
/// begin       := history-bytes, lease-seed
/// conditional := writes (0) | only reads (1) | writes and reports their revisions (2, set by a gateway), branches
/// branches    := condition*, operation*, operation*
/// operation   := code, put | add | delete | scan | branches
/// condition   := range, field byte, relation byte, number, value
/// put         := flags (previous, keeps value, keeps lease), key, value, lease
/// add         := signature, key, amount
/// delete      := flags (previous, bulk), range
/// scan        := flags (keys only, count only, descending), field byte, range, revision, limit,
///                min and max mod, min and max create
/// changes     := flags (previous), range*, revision, index
/// compact     := revision            grant  := time-to-live, id       renew  := id*          revoke := id
/// get-lease   := flags (keys), id    list   := id                     status := nothing
/// tick        := after, elapsed, allowance
/// retention   := signature           trim   := signature, old-version-bytes
/// set         := signature, history-bytes, versions, old-version-bytes; each plus 1, or 0 to leave it
/// bump        := signature, revision, expires-leases (0 | 1)
/// expire-key  := signature, key, revision, renewals
/// range       := start, end; these, key and value are bytes after their length
/// </code>
/// </summary>
internal static class StoreCommandWriter
{
    /// <param name="limits">Null for <see cref="EntryLimits.Base"/>.</param>
    /// <exception cref="InvalidCommandException">
    /// The command breaks a rule or exceeds a limit. Nothing was written.
    /// </exception>
    public static void Write(StoreCommand command, WireWriter writer, EntryLimits? limits = null)
    {
        StoreCommandRules.Check(command, limits ?? EntryLimits.Base);
        if (command.Code == StoreCode.None)
        {
            throw new InvalidCommandException($"{command.GetType().Name} is not a command of the key-value store");
        }

        if (command is not (Conditional or ReadChanges))
        {
            WriteChecked(command, writer);
            return;
        }

        // Only these two commands can exceed the size limit when each of their parts is valid.
        var body = new WireWriter();
        if (command is Conditional conditional)
        {
            body.Byte((byte)StoreCode.Conditional);
            body.Bool(StoreBodies.IsReadOnly(conditional));
            WriteBranches(conditional, body);
        }
        else
        {
            WriteChecked(command, body);
        }

        StoreCommandRules.RequireAtMost(body.Length, StoreLimits.PageBytes, "bytes in a command");
        writer.Raw(body.WrittenSpan);
    }

    private static void WriteChecked(StoreCommand command, WireWriter writer)
    {
        writer.Byte((byte)command.Code);
        if (command.Code > StoreCode.Tick)
        {
            writer.Raw(StoreBodies.Signature);
        }

        switch (command)
        {
            case Put put:
                Flags(writer, put.WantsPrevious, put.KeepsValue, put.KeepsLease);
                KeyEncoding.Write(put.Key, writer);
                writer.Bytes(put.Value.Span);
                Numbers(writer, put.Lease);
                break;
            case Add add:
                KeyEncoding.Write(add.Key, writer);
                Numbers(writer, add.Amount);
                break;
            case DeleteRange delete:
                Flags(writer, delete.WantsPrevious, delete.IsBulk);
                Range(writer, delete.Range);
                break;
            case Scan scan:
                Flags(writer, scan.KeysOnly, scan.CountOnly, scan.Descending);
                writer.Byte((byte)scan.SortBy);
                Range(writer, scan.Range);
                Numbers(writer, scan.Revision, scan.Limit, scan.MinModRevision, scan.MaxModRevision);
                Numbers(writer, scan.MinCreateRevision, scan.MaxCreateRevision);
                break;
            case Conditional conditional:
                WriteBranches(conditional, writer);
                break;
            case ReadChanges read:
                Flags(writer, read.WantsPrevious);
                writer.VarInt(read.Ranges.Count);
                foreach (var range in read.Ranges)
                {
                    Range(writer, range);
                }

                Numbers(writer, read.FromRevision, read.FromIndex);
                break;
            case ExpireKey expire:
                writer.Bytes(expire.Key.Span);
                Numbers(writer, expire.Revision, expire.Renewals);
                break;
            case TrimKey trim:
                Numbers(writer, trim.MaxVersions);
                writer.Bytes(trim.Key.Span);
                break;
            case RestoreEntries restore:
                restore.Write(writer);
                break;
            case GetLease get:
                Flags(writer, get.WantsKeys);
                Numbers(writer, get.Id);
                break;
            case ScanKeys scan:
                ScanKeysCodec.Write(scan, writer);
                break;
            case EraseKeys erase:
                EraseKeysCodec.Write(erase, writer);
                break;
            default:
                Numbers(writer, NumbersOf(command));
                break;
        }
    }

    private static long[] NumbersOf(StoreCommand command) => command switch
    {
        BeginRevisions begin => [begin.HistoryBytes, begin.LeaseSeed],
        Compact compact => [compact.Revision],
        GrantLease grant => [grant.TimeToLive.Ticks, grant.Id],
        RenewLeases renew => [renew.Ids.Count, .. renew.Ids],
        RevokeLease revoke => [revoke.Id],
        ListLeases list => [list.From],
        GetStoreStatus or GetRetention => [],
        Tick tick => [tick.After, tick.Elapsed.Ticks, tick.Allowance.Ticks],
        SetRetention set =>
            [(set.HistoryBytes + 1) ?? 0, (set.MaxVersions + 1) ?? 0, (set.MaxOldVersionBytes + 1) ?? 0],
        TrimVersions trim => [trim.MaxOldVersionBytes],
        BumpRevision bump => [bump.Revision, bump.ExpiresLeases ? 1 : 0],
        _ => throw new UnreachableException($"{command.GetType().Name} has a code, but no encoding"),
    };

    private static void WriteBranches(Conditional conditional, WireWriter writer)
    {
        writer.VarInt(conditional.When.Count);
        foreach (var condition in conditional.When)
        {
            Range(writer, condition.Range);
            writer.Byte((byte)condition.Field);
            writer.Byte((byte)condition.Relation);
            Numbers(writer, condition.Number);
            writer.Bytes(condition.Value.Span);
            StoreCommandRules.RequireAtMost(writer.Length, StoreLimits.PageBytes, "bytes in a command");
        }

        WriteOperations(conditional.Then, writer);
        WriteOperations(conditional.Else, writer);
    }

    private static void WriteOperations(IReadOnlyList<StoreOperation> operations, WireWriter writer)
    {
        writer.VarInt(operations.Count);
        foreach (var operation in operations)
        {
            WriteChecked(operation, writer);
            StoreCommandRules.RequireAtMost(writer.Length, StoreLimits.PageBytes, "bytes in a command");
        }
    }

    private static void Flags(WireWriter writer, bool first, bool second = false, bool third = false) =>
        writer.Byte((byte)((first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0)));

    private static void Range(WireWriter writer, KeyRange range)
    {
        writer.Bytes(range.Start.Span);
        writer.Bytes(range.End.Span);
    }

    private static void Numbers(WireWriter writer, params ReadOnlySpan<long> numbers)
    {
        foreach (var number in numbers)
        {
            writer.VarUInt((ulong)number);
        }
    }
}
