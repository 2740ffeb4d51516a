using System.Text;
using Paxi.Actors;
using Paxi.Actors.Backups;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>Runs a <see cref="TransactionalBackup"/> in the simulator, with very small pages.</summary>
internal sealed class SimulatedBackup(SimulatedCluster cluster, ReplicaId[] replicas, Random random, Omission omission)
{
    private const int RecordsInAnswer = 8;

    private int _marks;
    private long? _attemptId;

    /// <summary>The longest time that a request is under way, in milliseconds.</summary>
    public int MaxDelay { get; init; } = 1;

    public int PageKeys { get; init; } = 6;

    /// <summary>The timeout that the replicas are told.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>If not, the backup begins as it continues after its last failed cut.</summary>
    public bool CanCut { get; init; } = true;

    public bool RequiresInstant { get; init; }

    public string? WhyNoInstant { get; private set; }

    /// <summary>The backup pauses before a round while this is false.</summary>
    public Func<BackupRequest, bool> MaySend { get; set; } = static _ => true;

    /// <summary>Returns the failure that replaces a call's answer, or null.</summary>
    public Func<BackupCall, BackupFailure?> Fails { get; set; } = static _ => null;

    /// <summary>A call is not delivered while this is true.</summary>
    public Func<BackupCall, bool> IsHeld { get; set; } = static _ => false;

    /// <summary>The number of records that were not received before the first participant's last answer.</summary>
    public long Backlog { get; private set; }

    public bool IsPaused { get; private set; }

    public int Attempts { get; private set; }

    public Dictionary<string, string>? Saved { get; private set; }

    public string? Failure { get; private set; }

    public bool HasEnded => Saved is not null || Failure is not null;

    public void Start(Action? ended = null) => Start(
        new TransactionalBackup(replicas, random) { Timeout = Timeout, RequiresInstant = RequiresInstant }, ended);

    public void StartWithMemory(long bytes) =>
        Start(new TransactionalBackup(replicas, random) { MaxBytes = bytes }, ended: null);

    private void Start(TransactionalBackup backup, Action? ended)
    {
        backup.WhyNoInstant = CanCut ? null : "the test allows no cut";
        var rounds = backup.Rounds().Where(static round => round.Calls.Length > 0).GetEnumerator();
        Continue();

        void Continue()
        {
            if (rounds.MoveNext())
            {
                Run(rounds.Current, Continue);
                return;
            }

            Failure = backup.Failure?.Reason;
            WhyNoInstant = backup.WhyNoInstant;
            Saved = Failure is not null ? null : backup.Keys().ToDictionary(
                static image => image.Key.ToString(), static image => Encoding.UTF8.GetString(image.Value.Span));
            backup.Dispose();
            ended?.Invoke();
        }
    }

    private static ReadOnlyMemory<byte> Encode(IEnumerable<KeyImage> images)
    {
        var writer = new WireWriter();
        images.ToList().ForEach(image => image.Write(writer));
        return writer.WrittenMemory;
    }

    private void Run(BackupRound round, Action then)
    {
        var first = round.Calls[0];
        IsPaused = !MaySend(first.Request);
        if (IsPaused)
        {
            cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(10), () => Run(round, then));
            return;
        }

        if (first.Request.Id != _attemptId)
        {
            _attemptId = first.Request.Id;
            Attempts++;
            _marks = 0;
        }

        _marks += first.Request.Step == BackupStep.Mark ? 1 : 0;
        foreach (var call in round.Calls)
        {
            var delay = round.Delay + TimeSpan.FromMilliseconds(random.NextDouble() * MaxDelay);
            cluster.World.ScheduleOnce(delay, () => Begin(call));
        }

        void Begin(BackupCall call)
        {
            if (IsHeld(call))
            {
                cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(10), () => Begin(call));
                return;
            }

            cluster.World.ScheduleOnce(TimeSpan.FromSeconds(0.5), () => End(call, null, "no answer"));
            Send(call);
        }

        void Send(BackupCall call)
        {
            if (!cluster.Node(call.Replica).IsUp)
            {
                End(call, null, "down");
                return;
            }

            var skips = omission == Omission.Cut && call.Request.Step == BackupStep.Cut;
            var request = call.Request with { Limit = PageKeys, Step = skips ? BackupStep.Poll : call.Request.Step };
            var query = new KeysQuery(wantsKeys: false) { BackupRequest = request };
            cluster.Tell(call.Replica, new RolesRequest(query), reply => cluster.World.ScheduleOnce(TimeSpan.Zero, () =>
            {
                if (reply is KeysQuery)
                {
                    End(call, query.BackupAnswer, query.Refusal);
                }
                else if (IsOpen(call))
                {
                    Send(call);
                }
            }));
        }

        void End(BackupCall call, BackupAnswer? answer, string? failure)
        {
            if (IsOpen(call))
            {
                call.Failure = failure is null ? Fails(call) : new BackupFailure(failure);
                if (answer is not null && call.Failure is null)
                {
                    call.Answer = Distort(answer, call.Request.Step, isFirst: call == first);
                    Backlog = call == first ? answer.Recorded - call.Request.Received : Backlog;
                }

                if (!round.Calls.Any(IsOpen))
                {
                    then();
                }
            }
        }

        static bool IsOpen(BackupCall call) => call is { Answer: null, Failure: null };
    }

    private BackupAnswer Distort(BackupAnswer answer, BackupStep step, bool isFirst)
    {
        var records = KeyImage.ReadAll(answer.Records).Take(RecordsInAnswer);
        answer = answer with { Records = Encode(records) };
        return omission switch
        {
            Omission.Quorum => answer with { IsQuorum = step == BackupStep.Mark || answer.Awaited is [] },
            Omission.FirstWait when _marks == 1 => answer with { Awaited = [] },
            Omission.SecondWait when _marks == 2 => answer with { Awaited = [] },
            Omission.OtherLists when !isFirst => answer with { Images = default },
            Omission.MissingValues when step == BackupStep.Read =>
                answer with { Images = Move(answer.Images, static _ => default) },
            Omission.LastRecords => answer with { Recorded = 0 },
            Omission.Completion => Without(static record => record.Transaction is not null),
            Omission.OldValues => Without(static record => record.Transaction is null),
            Omission.Confirmation => answer with { HasChanged = false },
            Omission.Outsiders => answer with { Proposers = [] },
            Omission.Sources => answer with { Sources = [] },
            Omission.SameEpoch => answer with { Epoch = 1 },
            Omission.ErasedLogs => answer with
            {
                Images = Move(answer.Images, static position => position with { ErasedIn = 0 }),
                Records = Move(answer.Records, static position => position with { ErasedIn = 0 }),
            },
            _ => answer,
        };

        BackupAnswer Without(Func<KeyImage, bool> isLost) => answer with
        {
            Records = Encode(records.Select(one => isLost(one) ? new(one.Key, default, ImageKind.Absent) : one)),
        };

        static ReadOnlyMemory<byte> Move(ReadOnlyMemory<byte> images, Func<KeyPosition, KeyPosition> move) =>
            Encode(KeyImage.ReadAll(images).Select(image => image with { Position = move(image.Position) }));
    }
}
