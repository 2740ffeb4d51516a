using System.Text.Json.Serialization;

namespace Paxi.Node.UnversionedApi;

/// <summary>
/// Reads and writes the body of <c>/status</c>. Many subcommands begin with that request, and with reflection, the
/// command and each replica would first compile code for it.
/// </summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata, PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    WriteIndented = true)]
[JsonSerializable(typeof(NodeStatus))]
internal sealed partial class StatusJson : JsonSerializerContext;
