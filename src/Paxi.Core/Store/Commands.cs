using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Serialization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

/// <summary>A request from a client, for example <c>client.Ask&lt;Reply&gt;(new Get("k"))</c>.</summary>
public abstract record Command : INoSerializationVerificationNeeded
{
    /// <summary>The read mode, or null for the client's default. Writes ignore it.</summary>
    public ReadMode? Mode { get; init; }

    /// <summary>
    /// How long to wait for the reply, or null for the client's default. A command that was sent and times out has an
    /// unknown outcome.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Whether the client's default read mode applies only if it is linearizable.</summary>
    internal bool NeedsLinearizableDefault { get; init; }

    /// <summary>The mode of this read in a client with the given default.</summary>
    internal ReadMode ModeOr(ReadMode byDefault) =>
        Mode ?? (NeedsLinearizableDefault && byDefault == ReadMode.Any ? ReadMode.Log : byDefault);
}

/// <summary>A command of the key-value store.</summary>
public abstract record KeyCommand(string Key) : Command;

/// <summary>Reads the value of a key.</summary>
public sealed record Get(string Key) : KeyCommand(Key);

/// <summary>Writes a value. The reply contains the previous value.</summary>
/// <remarks>To write a key that expires, use <see cref="Put"/> with <see cref="Put.TimeToLive"/>.</remarks>
[method: JsonConstructor]
public sealed record Set(string Key, ReadOnlyMemory<byte> Value) : KeyCommand(Key)
{
    /// <summary>Writes text as UTF-8.</summary>
    [OverloadResolutionPriority(CommandValues.TextPriority)]
    public Set(string Key, string Value)
        : this(Key, CommandValues.Of(Value))
    {
    }
}

/// <summary>Deletes a key. The reply contains the previous value.</summary>
public sealed record Delete(string Key) : KeyCommand(Key);

/// <summary>
/// Writes <paramref name="Value"/> if the key holds <paramref name="Expected"/>. The reply contains the previous value
/// and says whether the write happened.
/// </summary>
/// <param name="Expected">The expected value, or null if the key must be absent.</param>
[method: JsonConstructor]
public sealed record CompareAndSet(string Key, ReadOnlyMemory<byte>? Expected, ReadOnlyMemory<byte> Value)
    : KeyCommand(Key)
{
    /// <summary>Compares with an array. A null array means that the key must be absent.</summary>
    public CompareAndSet(string Key, ExpectedBytes? Expected, ReadOnlyMemory<byte> Value)
        : this(Key, (ReadOnlyMemory<byte>?)Expected, Value)
    {
    }

    /// <summary>Compares and writes text as UTF-8. Null means that the key must be absent.</summary>
    [OverloadResolutionPriority(CommandValues.TextPriority)]
    public CompareAndSet(string Key, string? Expected, string Value)
        : this(Key, Expected is null ? null : CommandValues.Of(Expected), CommandValues.Of(Value))
    {
    }
}

/// <summary>
/// Reads the versions of a key that the store keeps, oldest first. Deleting a key also removes its earlier versions.
/// </summary>
public sealed record GetHistory(string Key) : KeyCommand(Key);

/// <summary>
/// Executes get, set, delete and compare-and-set commands atomically and in order. Each command sees the writes of the
/// earlier ones. A compare-and-set must be the only write, or the transaction fails as invalid. To make several writes
/// depend on a comparison, use <see cref="Conditional"/>.
/// </summary>
public sealed record Transact(IReadOnlyList<KeyCommand> Commands) : Command
{
    /// <summary>
    /// Whether a compare-and-set may stand beside other writes, which are executed even if it does not match. Stored
    /// logs contain such transactions, so the simulator sends them to check how replicas execute them.
    /// </summary>
    internal bool MayApplyInPart { get; init; }
}

/// <summary>
/// A command for a custom state machine, in the encoding of that state machine. The result is in
/// <see cref="Reply.Value"/>. Replicas that run the key-value store refuse it.
/// </summary>
public sealed record Invoke(ReadOnlyMemory<byte> Body, bool IsReadOnly) : Command
{
    /// <summary>
    /// What the request says about the body. Another program may say anything, so tests change it to check how
    /// replicas treat arbitrary bytes.
    /// </summary>
    internal MachineKind Machine { get; init; } = MachineKind.Custom;
}

/// <summary>How a command ended.</summary>
public enum Outcome : byte
{
    /// <summary>The command took effect exactly once, or it was a read and was answered.</summary>
    Done,

    /// <summary>The command had no effect and never will.</summary>
    Failed,

    /// <summary>The command may have taken effect, may take effect later, or may never take effect.</summary>
    Unknown,
}

/// <summary>The outcome and the result of a command.</summary>
/// <remarks>
/// Its text shows the first 32 characters of the value, so do not log a reply that has a secret. For that reason, Akka
/// does not log a reply that becomes a dead letter.
/// </remarks>
public sealed record Reply : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    /// <summary>Whether the command succeeded, certainly failed, or has an unknown outcome.</summary>
    public required Outcome Outcome { get; init; }

    /// <summary>A one-line error message, or null if the command succeeded.</summary>
    public string? Error { get; init; }

    /// <summary>
    /// Why the command did not succeed, or <see cref="FailureKind.None"/> if it did. Use this for decisions, because
    /// the wording of <see cref="Error"/> may change. With a <see cref="StoreRefusal"/>, it follows from the fault.
    /// </summary>
    public FailureKind FailureKind
    {
        get => Outcome == Outcome.Done ? FailureKind.None
            : Store is StoreRefusal refusal ? FailureMarkers.KindOf(refusal.Fault)
            : field == FailureKind.None ? FailureKind.Other
            : field;
        init;
    }

    /// <summary>The value that a get read or that a write replaced. Null if the key was absent.</summary>
    public ReadOnlyMemory<byte>? Value { get; init; }

    /// <summary><see cref="Value"/> as UTF-8 text. Null if the key was absent or the command did not succeed.</summary>
    public string? Text => Value is { } bytes ? Encoding.UTF8.GetString(bytes.Span) : null;

    /// <summary>
    /// False if <see cref="Value"/> is meaningless, because the protocol does not order writes and so cannot know which
    /// value a write replaced.
    /// </summary>
    public bool IsValueKnown { get; init; } = true;

    /// <summary>For a compare-and-set: whether it wrote.</summary>
    public bool Swapped { get; init; }

    /// <summary>For <see cref="GetHistory"/>: the versions of the key, oldest first.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>>? Versions { get; init; }

    /// <summary>
    /// For <see cref="GetSiblings"/>: the concurrent versions of the key. <see cref="Value"/> is the latest of them.
    /// </summary>
    public Siblings? Siblings { get; init; }

    /// <summary>For <see cref="Transact"/>: the reply to each of its commands.</summary>
    public IReadOnlyList<Reply>? Parts { get; init; }

    /// <summary>
    /// For a <see cref="StoreCommand"/>: its result. Some failures have a <see cref="StoreRefusal"/> here.
    /// </summary>
    public StoreResult? Store { get; init; }

    /// <summary>
    /// The log slot in which the command was decided. For a read outside the log, the last executed slot.
    /// </summary>
    /// <remarks>
    /// With a log for each key, commands that are answered together all have the slot, ballot and executed slot of the
    /// last one, even if their keys differ. Use revisions to order writes.
    /// </remarks>
    public long Slot { get; init; }

    /// <summary>The ballot of the replica that proposed the command.</summary>
    public Ballot Ballot { get; init; }

    /// <summary>The last slot that the replica had executed when it answered.</summary>
    public long Executed { get; init; }

    /// <summary>The replica that proposed the command.</summary>
    public ReplicaId Leader { get; init; }

    /// <summary>Prints the outcome and the members that are set. A value is shortened and escaped.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append("Outcome = ").Append(Outcome.ToString());
        Print(nameof(Error), Error);
        Print(nameof(Value), Value is { } bytes ? ValuePreview.Of(bytes.Span) : null);
        Print(nameof(IsValueKnown), IsValueKnown ? null : false);
        Print(nameof(Swapped), Swapped ? true : null);
        Print("Versions.Count", Versions?.Count);
        Print(nameof(Siblings), Siblings);
        Print("Parts.Count", Parts?.Count);
        Print(nameof(Store), Store);
        Print(nameof(Slot), Slot == 0 ? null : Slot);
        Print(nameof(Ballot), Ballot.IsZero ? null : Ballot);
        Print(nameof(Executed), Executed == 0 ? null : Executed);
        Print(nameof(Leader), Leader == default ? null : Leader);
        return true;

        void Print(string name, object? value)
        {
            if (value is not null)
            {
                builder.Append(CultureInfo.InvariantCulture, $", {name} = {value}");
            }
        }
    }
}
