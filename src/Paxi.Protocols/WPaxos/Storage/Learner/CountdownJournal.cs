using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Saves the countdowns of <see cref="KeyDeadlines"/> while any key can expire, so that a restart does not renew a time
/// to live. Nothing waits for these writes, because a replica that loses one only expires the key later.
/// <code>
/// table 13   0           format (1), running time                                     written in every commit
///            1, object   format (1), start, revision, renewals, fence, holder, write  a Countdown
/// </code>
/// Times are varints in units of 100 ns. The last three fields are u64.
/// </summary>
/// <param name="self">The learner, which passes the journal's answers to <see cref="OnPersisted"/>.</param>
internal sealed class CountdownJournal(ReplicaContext context, IActorRef self)
{
    public const byte Table = 13;

    private const byte Format = 1;
    private const int MaxKeysPerCommit = 1024;

    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);

    private readonly KeyDeadlines? _deadlines = context.StoreMonitor?.DeadlinesOf(context);
    private TimeSpan _dueAt;
    private bool _isWriting;

    /// <exception cref="JournalException">A record cannot be read.</exception>
    public static (TimeSpan RunningTime, Dictionary<ObjectKey, Countdown> Countdowns) Read(IJournalStore store)
    {
        var (runningTime, countdowns) = (TimeSpan.Zero, new Dictionary<ObjectKey, Countdown>());
        foreach (var (key, value) in store.Read(Table))
        {
            try
            {
                var reader = new WireReader(value);
                if (key is not ([0] or [1, ..]) || reader.Byte() != Format)
                {
                    throw new WireFormatException("it has an unknown format; upgrade this replica");
                }

                var time = TimeSpan.FromTicks(reader.VarInt());
                if (key is [0])
                {
                    runningTime = time;
                    continue;
                }

                countdowns[new ObjectKey(key.AsSpan(1))] = new Countdown(
                    time, reader.VarInt(), reader.VarInt(),
                    (long)reader.UInt64(), (long)reader.UInt64(), (long)reader.UInt64());
            }
            catch (WireFormatException damage)
            {
                throw new JournalException(
                    $"record {Convert.ToHexString(key)} of table {Table} in the journal cannot be read: "
                    + damage.Message,
                    damage);
            }
        }

        return (runningTime, countdowns);
    }

    /// <summary>Call this before the states are loaded.</summary>
    public void Load(TimeSpan now) => _deadlines?.Resume(() => Read(context.Store), now);

    public void SaveIfDue(TimeSpan now)
    {
        if (_isWriting || now < _dueAt || _deadlines is not { NeedsSaving: true }
            || context.DiskBudget.FindShortage(0) is not null)
        {
            return;
        }

        var (runningTime, changes) = _deadlines.TakeUnsaved(MaxKeysPerCommit, now);
        (_isWriting, _dueAt) = (true, changes.Count < MaxKeysPerCommit ? now + s_interval : now);
        List<JournalWrite> writes =
        [
            .. changes.Select(static change => Write(change.Key, change.Countdown)),
            JournalWrite.Put(Table, new byte[] { 0 }, BeginRecord(runningTime).WrittenMemory),
        ];
        context.Journal.Tell(new Persist(writes, this), self);
    }

    public void OnPersisted(object token, TimeSpan now)
    {
        if (ReferenceEquals(token, this))
        {
            _isWriting = false;
            SaveIfDue(now);
        }
    }

    private static JournalWrite Write(ObjectKey name, Countdown? countdown)
    {
        byte[] key = [1, .. name.Span];
        if (countdown is not { } running)
        {
            return JournalWrite.Delete(Table, key);
        }

        var writer = BeginRecord(running.Start);
        writer.VarInt(running.Revision);
        writer.VarInt(running.Renewals);
        writer.UInt64((ulong)running.Fence);
        writer.UInt64((ulong)running.Holder);
        writer.UInt64((ulong)running.Write);
        return JournalWrite.Put(Table, key, writer.WrittenMemory);
    }

    private static WireWriter BeginRecord(TimeSpan time)
    {
        var writer = new WireWriter(64);
        writer.Byte(Format);
        writer.VarInt(time.Ticks);
        return writer;
    }
}
