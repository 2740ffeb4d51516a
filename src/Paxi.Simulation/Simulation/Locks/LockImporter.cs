using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Tests that importing outdated lock records, with the logic of <c>paxi import</c>, does not break the locks. One
/// record is that of the lock for which the other users contend. That lock is never idle, so the importer also has its
/// own, which it leaves unused until a sweep erases its key. After the import, the former holder of that lock tries to
/// write.
/// </summary>
internal sealed class LockImporter(LockScene scene, LockProcess process, SeededRandom random, int number, LockBug? bug)
    : IRunClient
{
    private const int MaxPolls = 12;

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly KeyLock s_own = new("idle");
    private static readonly KeyLock s_contended = new("lock0");

    private readonly LockProcess _imports =
        bug?.Import is { } change ? process.With(new LockBug { Command = change }) : process;

    private LockRecord? _exported;

    public bool IsDone { get; private set; }

    public int[] Ends { get; } = new int[3];

    public int LargestValues => 0;

    public void Begin()
    {
        IsDone = !scene.MayBegin();
        if (!IsDone)
        {
            UseLock(former => UseLock(_ => Export(former)));
        }
    }

    private void UseLock(Action<LockHolder> released) => process.Acquire(
        s_own.Name, random.NextInt64(), scene.TimeToLive, scene.Check, number,
        holder => holder.Write(_ => holder.Release(_ => released(holder))));

    private void Export(LockHolder former) => process.Send(s_contended.ReadState(ReadMode.Any), reply =>
    {
        _exported = reply.Store is ConditionalResult result && KeyLock.Found(result) is { } bytes
            ? LockRecord.Parse(bytes)
            : null;

        // A key is erased only when a later write of the session shows that the client has its reply.
        process.Send(new Conditional([], [new Put("exported", default)], []), _ => AwaitSweep(former, MaxPolls));
    });

    private void AwaitSweep(LockHolder former, int polls) => process.Send(s_own.ReadState(ReadMode.Any), reply =>
    {
        var isErased = reply.Store is ConditionalResult result && KeyLock.Found(result) is null;
        if (!isErased && polls > 0 && scene.MayBegin())
        {
            process.After(s_pollInterval, () => AwaitSweep(former, polls - 1));
            return;
        }

        scene.Coverage["imports"]++;
        scene.Coverage["imports of absent locks"] += isErased ? 1 : 0;
        var contended = _exported is null ? [] : new RecordImport(s_contended, _exported).Steps();
        _imports.Run(new RecordImport(s_own, former.Record).Steps().Concat(contended), _ => former.Write(_ => Begin()));
    });
}
