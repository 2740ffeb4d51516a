using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Paxi.Actors.Hosting;

/// <summary>Parses the HOCON section <c>client</c> of an Akka plugin into connection options.</summary>
internal static class ClientSection
{
    /// <param name="owner">The plugin, for error messages.</param>
    /// <exception cref="ConfigurationException">A key is unknown, or its value is not a string.</exception>
    public static PaxiConnectionOptions Read(Config client, string owner)
    {
        var options = new PaxiConnectionOptions();
        foreach (var (key, value) in client.AsEnumerable())
        {
            _ = key switch
            {
                "connection-string" => options.ConnectionString = Text(key, value),
                "file" => options.File = Text(key, value),
                "first" => options.First = Text(key, value),
                "learn-members" => (object?)(options.LearnMembers = Text(key, value) switch
                {
                    "on" or "true" => true,
                    "off" or "false" => false,
                    _ => throw Wrong($"{key} must be on or off"),
                }),
                "host" => options.Host = Text(key, value),
                "token" => options.Token = Text(key, value),
                "token-file" => options.TokenFile = Text(key, value),
                "replicas" or "tls" when value.IsObject() => null,
                "replicas" or "tls" => throw Wrong($"{key} must be a section"),
                _ => throw Wrong(
                    $"{key} is not a known setting; the known settings are connection-string, replicas, file, "
                    + "first, learn-members, host, token, token-file, tls. "
                    + "Options such as timeout belong in the connection string"),
            };
        }

        foreach (var (id, address) in Entries(client, "replicas"))
        {
            options.Replicas[id] = address.IsObject()
                ? throw Wrong($"replicas.{id}: a replica ID needs quotes, such as \"1.1\" = \"HOST:PORT\"")
                : Text($"replicas.{id}", address);
        }

        foreach (var (key, value) in Entries(client, "tls"))
        {
            var (tls, text) = (options.Tls ??= new PaxiTlsOptions(), Text($"tls.{key}", value));
            _ = key switch
            {
                "certificate" => tls.Certificate = text,
                "key" => tls.Key = text,
                "password" => tls.Password = text,
                "authority" => tls.Authority = text,
                _ => throw Wrong(
                    $"tls.{key} is not a known setting; the known settings are certificate, key, password, authority"),
            };
        }

        return options;

        string Text(string key, HoconValue value) =>
            value.IsString() ? value.GetString() : throw Wrong($"{key} must be a string");

        ConfigurationException Wrong(string what) => new($"client.{what} (in the section of {owner})");
    }

    private static IEnumerable<KeyValuePair<string, HoconValue>> Entries(Config client, string section) =>
        client.HasPath(section) ? client.GetConfig(section).AsEnumerable() : [];
}
