using System.Buffers;
using System.Text;
using System.Text.Json;
using Paxi.Actors.Replicas;
using Paxi.Actors.Telemetry;
using Paxi.Node.Common;

namespace Paxi.Node.Live;

/// <summary>
/// Formats a replica's state as JSON for the live page (<c>web/live/state.ts</c>). Counters are never reset, so viewers
/// do not affect each other.
/// </summary>
internal static class Report
{
    /// <summary>A longer report from a peer is ignored.</summary>
    public const int MaxLength = 64 << 10;

    private const int ShownKeyCharacters = 64;

    /// <summary>For a replica that answers nothing but <see cref="StatusRequest"/>.</summary>
    public static string Of(ReplicaStatus status, TimeSpan now) => Write(status, now, static _ => { });

    public static string Of(ReplicaStatus status, TrafficReport traffic, Probes probes, TimeSpan now) => Write(status, now, json =>
    {
        json.WriteStartObject("links");
        foreach (var link in traffic.Links)
        {
            WriteLink(json, link, probes.Of(link.Peer), now);
        }

        json.WriteEndObject();
        if (traffic.Clients is { } clients)
        {
            WriteClients(json, clients);
        }

        if (traffic.LastMove is { } move)
        {
            json.WriteStartObject("last_move");
            json.WriteString("key", ValueText.Show(move.Key.Span, ShownKeyCharacters));
            json.WriteString("from", move.From.ToString());
            json.WriteEndObject();
        }
    });

    private static string Write(ReplicaStatus status, TimeSpan now, Action<Utf8JsonWriter> more)
    {
        var bytes = new ArrayBufferWriter<byte>(4096);
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteNumber("at_ms", (long)now.TotalMilliseconds);
            json.WriteString("state", status.State.ToString().ToLowerInvariant());
            json.WriteString("reason", status.Reason);
            json.WriteStartObject("roles");
            foreach (var role in status.Roles)
            {
                json.WriteStartObject(role.Role);
                foreach (var (name, value) in role.Values)
                {
                    // The per-peer values of the links are omitted, to keep the report small.
                    if (role.Role != ReplicaHandle.LinksName || !name.Contains('.', StringComparison.Ordinal))
                    {
                        json.WriteString(name, value);
                    }
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
            more(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static void WriteLink(Utf8JsonWriter json, LinkTraffic link, ProbeResult? probe, TimeSpan now)
    {
        json.WriteStartObject(link.Peer.ToString());
        json.WriteNumber("sent", link.Sent);
        json.WriteNumber("dropped", link.Dropped);
        json.WriteNumber("delay_ms", link.Delay.TotalMilliseconds);
        json.WriteNumber("loss", link.Loss);
        if (probe is { } last)
        {
            json.WriteNumber("probed_ms_ago", (long)(now - last.SentAt).TotalMilliseconds);
            if (last.RoundTrip is { } roundTrip)
            {
                json.WriteNumber("round_trip_us", (long)roundTrip.TotalMicroseconds);
            }
        }

        json.WriteEndObject();
    }

    private static void WriteClients(Utf8JsonWriter json, ClientTraffic clients)
    {
        json.WriteStartObject("clients");
        json.WriteNumber("since_ms", (long)clients.Since.TotalMilliseconds);
        json.WriteNumber("answered", clients.Answered);
        json.WriteNumber("failed", clients.Failed);
        json.WriteNumber("refused", clients.Refused);
        json.WriteNumber("timed", clients.Timed);
        json.WriteStartArray("latencies_us");
        foreach (var latency in clients.Latencies)
        {
            json.WriteNumberValue((long)latency.TotalMicroseconds);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }
}
