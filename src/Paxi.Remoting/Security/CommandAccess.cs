using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>The permissions that a caller lacks.</summary>
/// <param name="Range">The keys for which it lacks them; null if they do not depend on keys.</param>
internal readonly record struct Denial(Permissions Missing, KeyRange? Range = null)
{
    /// <summary>Names the weakest of several permissions of which any one would suffice.</summary>
    public static Denial OfAny(Permissions anyOf) =>
        new(anyOf == (Permissions.Read | Permissions.Monitor)
            ? Permissions.Monitor
            : (Permissions)((int)anyOf & -(int)anyOf));
}

/// <summary>
/// Decides whether a caller may execute a command of the key-value store. Every port translates its requests into
/// commands and asks here. The decision never depends on stored data, so a denial reveals none.
/// </summary>
/// <param name="isClientPort">
/// Whether the caller gets the store's own results, in which a write reveals what it replaced, and may send the
/// <see cref="ClientProbes"/>.
/// </param>
internal readonly struct CommandAccess(Caller caller, bool isClientPort = false)
{
    private const Permissions Both = Permissions.Read | Permissions.Write;

    /// <summary>Returns null if the command is allowed. Only replicas may send a command that is not listed.</summary>
    public Denial? Check(Command command) =>
        isClientPort && ClientProbes.Contains(command) ? OnAnyKey(Permissions.Read) : CheckKeys(command);

    /// <summary>The same without the exception for probes, which does not apply inside a transaction.</summary>
    public Denial? CheckKeys(Command command) => command switch
    {
        Get or GetHistory or GetSiblings => On(KeyOf(command), Permissions.Read),
        Set or Delete or SetAfter or DeleteAfter => On(KeyOf(command), ToWrite()),
        CompareAndSet => On(KeyOf(command), Both),
        Transact transaction => CheckAll(transaction.Commands),
        Scan scan => On(scan.Range, Permissions.Read),
        ScanKeys scan => On(scan.Range, Permissions.Read),
        Put put => On(KeyRange.Of(put.Key), ToWrite(put.WantsPrevious)),
        Add add => On(KeyRange.Of(add.Key), Both),
        DeleteRange delete => On(delete.Range, ToWrite(delete.WantsPrevious)),

        // Its result names a key of the range.
        EraseKeys erase => On(erase.Range, Both),
        Conditional conditional => ReadAll(conditional.When.Select(static condition => condition.Range))
            ?? CheckAll(conditional.Then) ?? CheckAll(conditional.Else),
        ReadChanges read => ReadAll(read.Ranges.Skip(WatchHold.ChannelOf(read) is null ? 0 : 1)),

        // The store checks the keys of the lease against ScopeOf.
        GrantLease or RenewLeases or RevokeLease => OnAnyKey(ToWrite()),
        GetLease or GetStoreStatus or GetRetention or BeginRevisions => OnAnyKey(Permissions.Read),

        // Whoever knows the ID of a lease can use it until it has its first key.
        ListLeases => On(KeyRange.All, Permissions.Read),
        Compact when caller.HasKeyGrants && !caller.May(Permissions.Write) =>
            Lacking(Permissions.Compact, caller.Permissions),
        Compact => Lacking(Permissions.Write, caller.Permissions),
        SetRetention or BumpRevision or RestoreEntries => Lacking(Both | Permissions.Members, caller.Permissions),
        _ => Lacking(Permissions.Replicate, caller.Permissions),
    };

    /// <summary>
    /// The <see cref="StoreCommand.LeaseScope"/> with which an allowed command must be sent to a store with a total
    /// order, or null for none. In other stores, a lease is part of its only key.
    /// </summary>
    public RangeSet? ScopeOf(Command command) =>
        !caller.HasKeyGrants || command is not StoreCommand store || !LeaseScope.AppliesTo(store) ? null
        : command is not GetLease ? WriteScope
        : caller.May(Permissions.Read) ? null
        : caller.Keys.Readable;

    /// <summary>The scope of the commands that change a lease or attach a key to it.</summary>
    public RangeSet? WriteScope => caller.May(Permissions.Write) ? null : caller.Keys.Writable;

    private static KeyRange KeyOf(Command command) => KeyRange.Of(((KeyCommand)command).Key);

    private static Denial? Lacking(Permissions needed, Permissions held, KeyRange? range = null) =>
        (needed & ~held) is not Permissions.None and var missing ? new Denial(missing, range) : null;

    private Permissions ToWrite(bool wantsPrevious = false) => wantsPrevious || isClientPort ? Both : Permissions.Write;

    private Denial? On(KeyRange range, Permissions needed) =>
        caller.May(needed) ? null : Lacking(needed, caller.Permissions | caller.Keys.On(range), range);

    private Denial? OnAnyKey(Permissions needed) => Lacking(needed, caller.PermissionsOnAnyKey);

    private Denial? ReadAll(IEnumerable<KeyRange> ranges) => CheckAll(ranges.Select(static range => new Scan(range)));

    private Denial? CheckAll(IEnumerable<Command> commands)
    {
        foreach (var command in commands)
        {
            if (CheckKeys(command) is { } denial)
            {
                return denial;
            }
        }

        return null;
    }
}
