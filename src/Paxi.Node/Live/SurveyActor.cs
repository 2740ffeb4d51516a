using System.Buffers;
using System.Text.Json;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Replicas;
using Paxi.Node.Common;

namespace Paxi.Node.Live;

/// <summary>
/// Collects every replica's <see cref="Report"/> when the live page polls, and returns the body of <c>/_paxi/state</c>.
/// It waits briefly, and not for silent replicas. A late report appears in the next response, with its age.
/// </summary>
internal sealed class SurveyActor(
    ReplicaAccess access, Func<ClusterInfo> roster, ReplicaPaths paths, IReadOnlyList<string> regions,
    HealthSummary health) : UntypedActor, IWithTimers
{
    public const string Name = "survey";

    /// <summary>After this long without a viewer, the collected reports are discarded.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan StatusTimeout = TimeSpan.FromMilliseconds(400);

    /// <summary>After this silence, the status is requested too: embedded replicas send no reports.</summary>
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1.5);

    /// <summary>After this silence, a replica counts as down. <c>web/live/view.ts</c> has the same limit.</summary>
    private static readonly TimeSpan DownAfter = TimeSpan.FromSeconds(2);

    private readonly Dictionary<ReplicaId, Heard> _heard = [];
    private readonly HashSet<ReplicaId> _awaited = [];
    private IActorRef? _viewer;
    private TimeSpan _lookedAt;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Clock().HighResMonotonicClock;

    public static Props Props(
        ReplicaAccess access, Func<ClusterInfo> roster, ReplicaPaths paths, IReadOnlyList<string> regions,
        HealthSummary health) =>
        Akka.Actor.Props.Create(() => new SurveyActor(access, roster, paths, regions, health));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Look:
                Begin();
                break;
            case string { Length: <= Report.MaxLength } text when text.Split(' ', 2) is [var from, var report]
                && ReplicaId.TryParse(from, out var id) && _heard.TryGetValue(id, out var heard) && IsObject(report):
                (heard.Report, heard.At, heard.ReportedAt) = (report, Now, Now);
                if (_awaited.Remove(id) && _awaited.Count == 0)
                {
                    Finish();
                }

                break;
            case ReplicaStatus status when _heard.TryGetValue(status.Id, out var heard) && Now - heard.ReportedAt > Silence:
                if (Report.Of(status, Now) is { Length: <= Report.MaxLength } plain)
                {
                    (heard.Report, heard.At) = (plain, Now);
                }

                break;
            case Due:
                Finish();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Begin()
    {
        var (known, now) = (roster(), Now);
        foreach (var id in _heard.Keys.Where(id => now - _lookedAt > Pause || known.Find(id) is null).ToList())
        {
            _heard.Remove(id);
        }

        _awaited.Clear();
        foreach (var replica in known.Replicas)
        {
            if (!_heard.TryGetValue(replica.Id, out var heard))
            {
                _heard[replica.Id] = heard = new Heard { At = now, ReportedAt = now };
            }

            // A replica that answered the last question must not count as down because the viewer paused.
            if (heard.At > _lookedAt && now - heard.At > DownAfter / 2)
            {
                heard.At = now - (DownAfter / 2);
            }

            heard.Place = replica;
            paths.Of(replica, ReporterActor.Name).Tell(ReporterActor.Question);
            // Silence is measured up to the last request, so that infrequent polling does not count as silence.
            if (_lookedAt - heard.ReportedAt > Silence)
            {
                paths.Of(replica, ReplicaHandle.ReplicaName).Tell(StatusRequest.Instance);
            }
            else
            {
                _awaited.Add(replica.Id);
            }
        }

        (_viewer, _lookedAt) = (Sender, now);
        Timers.StartSingleTimer(Due.Instance, Due.Instance, StatusTimeout);
    }

    private void Finish()
    {
        Timers.Cancel(Due.Instance);
        _awaited.Clear();
        var now = Now;
        var bytes = new ArrayBufferWriter<byte>(1024 + _heard.Values.Sum(static heard => 256 + (heard.Report?.Length ?? 0)));
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("self", access.Self.ToString());
            json.WriteString("algorithm", access.Algorithm);
            json.WriteBoolean("leaderless", ClusterOrder.IsLeaderless(access.Algorithm));
            json.WriteBoolean("faults", access.Admin);
            WriteHealth(json, now);
            json.WriteStartArray("regions");
            foreach (var region in regions)
            {
                json.WriteStringValue(region);
            }

            json.WriteEndArray();
            json.WriteStartArray("replicas");
            foreach (var (id, heard) in _heard.OrderBy(static pair => pair.Key))
            {
                json.WriteStartObject();
                json.WriteString("id", id.ToString());
                json.WriteString("http_address", heard.Place!.Rest?.GetLeftPart(UriPartial.Authority));
                json.WriteNumber("silent_ms", (long)(now - heard.At).TotalMilliseconds);
                json.WritePropertyName("report");
                json.WriteRawValue(heard.Report ?? "null", skipInputValidation: true);
                json.WriteEndObject();
            }

            json.WriteEndArray();
            json.WriteEndObject();
        }

        _viewer?.Tell(new Seen(bytes.WrittenMemory));
        _viewer = null;
    }

    /// <summary>There is no verdict until every replica has had time for its first report.</summary>
    private void WriteHealth(Utf8JsonWriter json, TimeSpan now)
    {
        if (_heard.Values.All(heard => heard.Report is not null || IsDown(heard)))
        {
            health.Write(json, [.. _heard.Values.OrderBy(static heard => heard.Place!.Id)
                .Select(heard => (heard.Place!, IsDown(heard) ? null : heard.Report))]);
        }

        bool IsDown(Heard heard) => now - heard.At > DownAfter;
    }

    /// <summary>Validates a report, because invalid JSON from one peer would corrupt the whole response.</summary>
    private static bool IsObject(string text)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            return json.RootElement.ValueKind == JsonValueKind.Object;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException)
        {
            return false;
        }
    }

    /// <summary>Requests a survey, and is answered with <see cref="Seen"/>. Send only one at a time.</summary>
    internal sealed record Look : INoSerializationVerificationNeeded
    {
        public static readonly Look Instance = new();
    }

    internal sealed record Seen(ReadOnlyMemory<byte> Json) : INoSerializationVerificationNeeded;

    private sealed record Due : INoSerializationVerificationNeeded
    {
        public static readonly Due Instance = new();
    }

    private sealed class Heard
    {
        public ReplicaAddress? Place { get; set; }

        public string? Report { get; set; }

        /// <summary>When it answered last, or was first asked.</summary>
        public TimeSpan At { get; set; }

        /// <summary>When its reporter actor answered last, or was first asked.</summary>
        public TimeSpan ReportedAt { get; set; }
    }
}
