CREATE TABLE `dead_letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `dead_letters` VALUES
(1,2,'2020-01-15 12:01:14.034249',NULL,'{}','echo old letter >letter; [ \"$ERA\" = new ]');
CREATE TABLE `django_migrations` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `app` varchar(255) NOT NULL,
  `name` varchar(255) NOT NULL,
  `applied` datetime(6) NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `django_migrations` VALUES
(1,'rowq','0001_baseline','2020-01-15 12:01:01.068135');
CREATE TABLE `letters` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `attempt` int(11) NOT NULL,
  `due_at` datetime(6) NOT NULL,
  `locked_until` datetime(6) DEFAULT NULL,
  `headers` text NOT NULL,
  `payload` text NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
CREATE TABLE `names` (
  `name` varchar(64) NOT NULL,
  `id` bigint(20) NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `names` VALUES
('after-group',24),
('cancelled',5),
('dead',2),
('deferred',12),
('dependent',7),
('django-dead',37),
('django-done',36),
('django-later',38),
('django-sleep',40),
('django-unique',39),
('done',1),
('due',14),
('early-member',22),
('event',18),
('expired',4),
('handled',10),
('late-member',23),
('long-sleep',16),
('moved',9),
('orphan',3),
('parallel',21),
('paused',25),
('python-dead',34),
('python-done',26),
('python-doomed',35),
('python-later',28),
('python-parent',33),
('python-saga',32),
('python-signal',30),
('python-sleep',27),
('python-step-retry',31),
('python-unique',29),
('retrying',8),
('running',11),
('scheduled',6),
('signal',17),
('sleep',15),
('step-retry',20),
('timeout',19),
('window',13);
CREATE TABLE `rowq_cancel_requests` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `job_id` text NOT NULL,
  `action` text NOT NULL,
  `fingerprint` bigint(20) NOT NULL,
  `requested_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_counters` (
  `table_name` varchar(64) NOT NULL,
  `minute_ms` bigint(20) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `started` bigint(20) NOT NULL,
  `succeeded` bigint(20) NOT NULL,
  `retried` bigint(20) NOT NULL,
  `dead` bigint(20) NOT NULL,
  `waits` bigint(20) NOT NULL,
  `total_wait_ms` bigint(20) NOT NULL,
  `max_wait_ms` bigint(20) NOT NULL,
  `dropped` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`minute_ms`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_counters` VALUES
('letters',1579089660000,'',2,1,0,1,2,399,233,0),
('rowq_jobs',1579089660000,'django',3,1,0,1,3,9535,3198,0),
('rowq_jobs',1579089660000,'python',9,3,1,1,9,16191,2589,0),
('rowq_jobs',1579089660000,'shell',14,3,3,3,14,4932,522,0);
CREATE TABLE `rowq_death_hooks` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(300) NOT NULL,
  `kind` varbinary(300) NOT NULL,
  `hook_kind` text NOT NULL,
  `hook_queue` text NOT NULL,
  `copied_columns` text NOT NULL,
  `declaration` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_death_hooks` VALUES
('rowq_jobs',0x707974686F6E,0x7461736B732E66726167696C65,'rowq.on_death:tasks.fragile','','partition_key\npriority\npayload','37ebf523de1518a4');
CREATE TABLE `rowq_history` (
  `ended_us` bigint(20) NOT NULL,
  `writer` int(11) NOT NULL,
  `attempt` int(11) NOT NULL,
  `table_name` varchar(64) NOT NULL,
  `job_id` varchar(255) NOT NULL,
  `outcome` varchar(255) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` text DEFAULT NULL,
  `unique_key` text DEFAULT NULL,
  `worker` text DEFAULT NULL,
  `priority` bigint(20) DEFAULT NULL,
  `run_us` bigint(20) DEFAULT NULL,
  `wait_us` bigint(20) DEFAULT NULL,
  `truncated` int(11) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `log` mediumtext DEFAULT NULL,
  `headers` mediumtext DEFAULT NULL,
  `payload` mediumblob DEFAULT NULL,
  `incarnation` varchar(16) DEFAULT NULL,
  PRIMARY KEY (`table_name`,`ended_us`,`writer`),
  KEY `rowq_history_job_id` (`job_id`,`ended_us`,`writer`),
  KEY `rowq_history_kind` (`kind`,`ended_us`,`writer`),
  KEY `rowq_history_outcome` (`outcome`,`ended_us`,`writer`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history` VALUES
(1579089662131732,544895990,1,'rowq_jobs','1','succeeded','shell',NULL,NULL,NULL,'host:5228',0,92259,395572,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420646F6E65202D2D202E2F64696420646F6E6520,'549370e085be2c97'),
(1579089662950580,1038350362,1,'rowq_jobs','2','dead','shell',NULL,NULL,NULL,'host:5269',0,96446,522076,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642064656164202D2D202E2F6469642064656164203B205B20222445524122203D206E6577205D,'194b351125005f92'),
(1579089662976152,1038350362,0,'rowq_jobs','3','dead','shell',NULL,NULL,NULL,'host:5269',0,NULL,NULL,NULL,'its parent job 2 is dead',NULL,NULL,0x6563686F206F727068616E,'443da445e8bb772f'),
(1579089663492143,179898844,0,'rowq_jobs','4','expired','shell',NULL,NULL,NULL,'host:5303',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2065787069726564,'7f0ef6e58d9c4bc7'),
(1579089663978066,2090836865,0,'rowq_jobs','5','cancelled','shell',NULL,NULL,NULL,'host:5343',0,NULL,NULL,NULL,NULL,NULL,NULL,0x6563686F2063616E63656C6C6564,'311032602fe6cefb'),
(1579089665148410,335139832,1,'rowq_jobs','8','failed','shell',NULL,NULL,NULL,'host:5386',0,18284,442572,NULL,'exit status 1',NULL,NULL,0x6563686F20617474656D70742024524F57515F415454454D50543B205B20222445524122203D206E6577205D,'1e38adef3f18fa8c'),
(1579089665944123,1066721825,1,'rowq_jobs','9','dead','shell',NULL,NULL,NULL,'host:5418',0,131743,382561,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206D6F766564202D2D202E2F646964206D6F766564203B205B20222445524122203D206E6577205D,'69714b9da523a8ae'),
(1579089666732161,15055645,1,'rowq_jobs','10','dead','shell',NULL,NULL,NULL,'host:5452',0,141740,446745,NULL,'exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642068616E646C6564202D2D202E2F6469642068616E646C6564203B205B20222445524122203D206E6577205D,'385399b2ee90a1f9'),
(1579089668216096,1594010314,1,'rowq_jobs','13','succeeded','shell',NULL,NULL,'w','host:5521',0,14549,349949,NULL,NULL,NULL,NULL,0x6563686F2077696E646F77,'a950e106f41dd37'),
(1579089669391684,961409224,1,'rowq_jobs','15','suspended','shell',NULL,NULL,NULL,'host:5563',0,177117,390855,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D31202D2D202E2F64696420736C6565702D31203B20726F7771206A6F6220736C656570206E61702031643B20726F77712073746570202D2D6261636B6F66662031642E2E316420736C6565702D32202D2D202E2F64696420736C6565702D3220,'5cdf8e0cd312211f'),
(1579089669985289,1685386919,1,'rowq_jobs','16','suspended','shell',NULL,NULL,NULL,'host:5605',0,157444,284086,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D31202D2D202E2F646964206C6F6E672D736C6565702D31203B20726F7771206A6F6220736C656570206E6170203336303030643B20726F77712073746570202D2D6261636B6F66662031642E2E3164206C6F6E672D736C6565702D32202D2D202E2F646964206C6F6E672D736C6565702D3220,'d0c843cbc6faa1'),
(1579089670492911,1544469976,1,'rowq_jobs','17','suspended','shell',NULL,NULL,NULL,'host:5646',0,159026,232371,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D31202D2D202E2F646964207369676E616C2D31203B20726F7771206A6F6220776169742D666F722D7369676E616C20676F3B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164207369676E616C2D32202D2D202E2F646964207369676E616C2D3220,'1b7d8721ceb0814'),
(1579089671156812,1267661027,1,'rowq_jobs','18','suspended','shell',NULL,NULL,NULL,'host:5679',0,155249,313855,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D31202D2D202E2F646964206576656E742D31203B20726F7771206A6F6220776169742D666F722D6576656E7420706169643B206563686F3B20726F77712073746570202D2D6261636B6F66662031642E2E3164206576656E742D32202D2D202E2F646964206576656E742D3220,'37a9f4d61259e860'),
(1579089671775726,109921585,1,'rowq_jobs','19','suspended','shell',NULL,NULL,NULL,'host:5712',0,169560,320282,NULL,NULL,NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D31202D2D202E2F6469642074696D656F75742D31203B20726F7771206A6F6220776169742D666F722D6576656E74206E65766572202D2D74696D656F75742031643B206563686F20243F3B20726F77712073746570202D2D6261636B6F66662031642E2E31642074696D656F75742D32202D2D202E2F6469642074696D656F75742D3220,'59580b8820bd18f7'),
(1579089672347919,77943068,1,'rowq_jobs','20','failed','shell',NULL,NULL,NULL,'host:5745',0,158845,274530,NULL,'step \"step-retry-2\" failed: exit status 1',NULL,NULL,0x726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D31202D2D202E2F64696420737465702D72657472792D31203B20726F77712073746570202D2D6261636B6F66662031642E2E316420737465702D72657472792D32202D2D202E2F64696420737465702D72657472792D32206F6C64,'f6a73e55b3ddd31'),
(1579089672968512,848860207,1,'rowq_jobs','21','failed','shell',NULL,NULL,NULL,'host:5779',0,137318,321566,NULL,'step \"all/member-2 old\" failed: exit status 1',NULL,NULL,0x7072696E746620276D656D6265722D315C6E6D656D6265722D32206F6C645C6E27207C20726F77712073746570202D2D65616368202D2D6261636B6F66662031642E2E316420616C6C202D2D207368202D6320272E2F6469642024302720,'6e6d896967b496fb'),
(1579089673329541,1957815871,1,'rowq_jobs','22','succeeded','shell',NULL,NULL,NULL,'host:5815',0,8941,253021,NULL,NULL,NULL,NULL,0x6563686F206561726C79,'2a1437c84a7b2b01'),
(1579089678263001,591728223,1,'rowq_jobs','26','succeeded','python','tasks.order',NULL,NULL,'host:6017',0,274863,1948495,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A66616C73657D,'7c38b39608de806'),
(1579089678300624,591728223,1,'rowq_jobs','27','suspended','python','tasks.order',NULL,NULL,'host:6017',0,29762,2229747,NULL,NULL,NULL,NULL,0x7B226E616D65223A22707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A222C226E617073223A747275657D,'1c6ffa0368445768'),
(1579089678338187,591728223,1,'rowq_jobs','30','suspended','python','tasks.approve',NULL,NULL,'host:6017',0,26598,2239755,NULL,NULL,NULL,NULL,0x7B7D,'5bd001cd9bb4a7fe'),
(1579089678368473,591728223,1,'rowq_jobs','31','failed','python','tasks.ship',NULL,NULL,'host:6017',0,23317,2272554,NULL,'step \"ship\" failed with OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 27, in did\n    raise OSError(f\"{name} has failed\")\nOSError: python-ship has failed\n',NULL,NULL,0x7B7D,'4f42d1d1fff625d5'),
(1579089678412173,591728223,1,'rowq_jobs','32','failed','python','tasks.saga',NULL,NULL,'host:6017',0,NULL,NULL,NULL,'step \"charge\" failed with declined: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 36, in decline\n    raise rowq.StepFailed(\"declined\", did(name), {\"code\": 51})\nrowq.StepFailed: declined: old python-charge\n',NULL,NULL,0x7B7D,'3754612bef2cb49a'),
(1579089678420796,591728223,1,'rowq_jobs','32','suspended','python','tasks.saga',NULL,NULL,'host:6017',0,33740,2313662,NULL,NULL,NULL,NULL,0x7B7D,'3754612bef2cb49a'),
(1579089678644954,591728223,1,'rowq_jobs','33','suspended','python','tasks.parent',NULL,NULL,'host:6017',0,213318,2357550,NULL,NULL,NULL,NULL,0x7B7D,'7738ae168c3a5e5e'),
(1579089678672178,591728223,1,'rowq_jobs','34','dead','python','tasks.fragile',NULL,NULL,'host:6017',0,2765,2589284,NULL,'the task raised OSError: Traceback (most recent call last):\n  File \"/srv/mariadb/tasks.py\", line 90, in fragile\n    raise OSError(f\"{name} has failed\")\nOSError: old has failed\n',NULL,NULL,0x7B226E616D65223A226F6C64227D,'6c3e85ae1cb5fa6c'),
(1579089678740829,591728223,1,'rowq_jobs','41','succeeded','python','tasks.echo',NULL,NULL,'host:6017',0,13229,176032,NULL,NULL,NULL,NULL,0x7B2274657874223A226561726C79227D,'20f0c262476955d6'),
(1579089678756816,591728223,1,'rowq_jobs','43','succeeded','python','rowq.on_death:tasks.fragile',NULL,NULL,'host:6017',0,1318,62537,NULL,NULL,NULL,'{\"rowq_death\":{\"id\":34,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}',0x7B226E616D65223A226F6C64227D,'642d85501a47457f'),
(1579089679339895,444900798,1,'rowq_jobs','36','succeeded','django','shop.tasks.welcome',NULL,NULL,'host:6018',0,39195,3169498,NULL,NULL,NULL,NULL,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A31362E3038323831392B30303A3030227D,'5a718c523a873efb'),
(1579089679347093,444900798,1,'rowq_jobs','37','dead','django','shop.tasks.refuse',NULL,NULL,'host:6018',0,3985,3198031,NULL,'the task raised ValueError: Traceback (most recent call last):\n  File \"/srv/mariadb/shop/tasks.py\", line 19, in refuse\n    raise ValueError(f\"not {name}\")\nValueError: not eve\n',NULL,NULL,0x7B2261726773223A5B22657665225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A31362E3134343235372B30303A3030227D,'3ce5e5f2e0c031a8'),
(1579089679483936,444900798,1,'rowq_jobs','40','suspended','django','shop.tasks.remind',NULL,NULL,'host:6018',0,123522,3168284,NULL,NULL,NULL,NULL,0x7B2261726773223A5B5D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A31362E3138383836322B30303A3030227D,'9d706fc33fa9bf7');
CREATE TABLE `rowq_history_settings` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `settings` text NOT NULL,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_history_settings` VALUES
('rowq_jobs','secret','{\"queue\":\"secret\",\"payload_bytes\":0}');
CREATE TABLE `rowq_jobs` (
  `id` bigint(20) NOT NULL AUTO_INCREMENT,
  `queue` varchar(255) NOT NULL DEFAULT 'default',
  `kind` varchar(255) DEFAULT NULL,
  `partition_key` varchar(255) DEFAULT NULL,
  `priority` int(11) NOT NULL DEFAULT 0,
  `retry_after` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  `attempt` int(11) NOT NULL DEFAULT 1,
  `locked_until` datetime(6) DEFAULT NULL,
  `unique_key` varbinary(255) DEFAULT NULL,
  `unique_slot` bigint(20) DEFAULT NULL,
  `processed_at` datetime(6) DEFAULT NULL,
  `failed_at` datetime(6) DEFAULT NULL,
  `errors` longtext DEFAULT NULL CHECK (json_valid(`errors`)),
  `headers` longtext NOT NULL DEFAULT '{}' CHECK (json_valid(`headers`)),
  `payload` longtext NOT NULL,
  `created_at` datetime(6) NOT NULL DEFAULT utc_timestamp(6),
  PRIMARY KEY (`id`),
  UNIQUE KEY `rowq_jobs_unique_key` (`unique_slot`,`unique_key`,`queue`),
  KEY `rowq_jobs_claim_pending` (`queue`,`processed_at`,`failed_at`,`priority`,`retry_after`,`id`)
) ENGINE=InnoDB AUTO_INCREMENT=44 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_jobs` VALUES
(1,'shell',NULL,NULL,0,'2020-01-15 12:01:01.643756',2,NULL,NULL,NULL,'2020-01-15 12:01:02.135584',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d done -- ./did done ','2020-01-15 12:01:01.643756'),
(2,'shell',NULL,NULL,0,'2020-01-15 12:01:02.331959',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:02.950768','[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:01:02.950366Z\", \"worker\": \"host:5269\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d dead -- ./did dead ; [ \"$ERA\" = new ]','2020-01-15 12:01:02.331959'),
(3,'shell',NULL,NULL,0,'2200-01-01 12:00:00.000000',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:02.975669','[{\"message\": \"its parent job 2 is dead\", \"time\": \"2020-01-15 12:01:02.961328Z\", \"worker\": \"host:5269\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','echo orphan','2020-01-15 12:01:02.512471'),
(4,'shell',NULL,NULL,0,'2020-01-15 12:01:03.171566',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:03.495748','[{\"attempt\": 1, \"message\": \"expired before it started\", \"time\": \"2020-01-15 12:01:03.491911Z\", \"worker\": \"host:5303\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"expires_at\":\"2020-01-15 12:01:03.159888\",\"table\":\"rowq_jobs\"}}','echo expired','2020-01-15 12:01:03.171566'),
(5,'shell',NULL,NULL,0,'2020-01-15 12:01:03.854430',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:03.978066','[{\"message\": \"cancelled by an operator\", \"time\": \"2020-01-15 12:01:03.978066Z\", \"worker\": \"host:5343\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo cancelled','2020-01-15 12:01:03.854430'),
(6,'shell',NULL,NULL,0,'2118-08-09 12:01:04.231741',1,NULL,0x6B,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-signal early','2020-01-15 12:01:04.231861'),
(7,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:01:04.502203'),
(8,'shell',NULL,NULL,0,'2095-03-07 11:52:10.807592',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"time\": \"2020-01-15 12:01:05.148282Z\", \"worker\": \"host:5386\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo attempt $ROWQ_ATTEMPT; [ \"$ERA\" = new ]','2020-01-15 12:01:04.687539'),
(9,'failed',NULL,NULL,0,'2020-01-15 12:01:05.429686',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:01:05.943875Z\", \"worker\": \"host:5418\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d moved -- ./did moved ; [ \"$ERA\" = new ]','2020-01-15 12:01:05.429686'),
(10,'handled',NULL,NULL,0,'2020-01-15 12:01:06.143544',2,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"exit status 1\", \"queue\": \"shell\", \"time\": \"2020-01-15 12:01:06.731912Z\", \"worker\": \"host:5452\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d handled -- ./did handled ; [ \"$ERA\" = new ]','2020-01-15 12:01:06.143544'),
(11,'shell',NULL,NULL,0,'2020-01-15 12:01:06.991735',2,'2020-01-15 13:01:07.300672',0x64,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq step --backoff 1d..1d running -- ./did running ; [ \"$ERA\" = new ] || { kill -9 $PPID; sleep 9; }','2020-01-15 12:01:06.991735'),
(12,'shell',NULL,NULL,0,'2020-01-15 12:01:07.626430',1,NULL,0x64,1,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo deferred','2020-01-15 12:01:07.626430'),
(13,'shell',NULL,NULL,0,'2020-01-15 12:01:07.851494',2,NULL,0x77,NULL,'2020-01-15 12:01:08.223595',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo window','2020-01-15 12:01:07.851494'),
(14,'shell',NULL,'é',0,'2020-01-15 12:01:08.679579',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','rowq job wait-for-event opened; echo \" $ROWQ_PARTITION_KEY\"','2020-01-15 12:01:08.679579'),
(15,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d sleep-1 -- ./did sleep-1 ; rowq job sleep nap 1d; rowq step --backoff 1d..1d sleep-2 -- ./did sleep-2 ','2020-01-15 12:01:08.823566'),
(16,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d long-sleep-1 -- ./did long-sleep-1 ; rowq job sleep nap 36000d; rowq step --backoff 1d..1d long-sleep-2 -- ./did long-sleep-2 ','2020-01-15 12:01:09.543603'),
(17,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d signal-1 -- ./did signal-1 ; rowq job wait-for-signal go; echo; rowq step --backoff 1d..1d signal-2 -- ./did signal-2 ','2020-01-15 12:01:10.101355'),
(18,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d event-1 -- ./did event-1 ; rowq job wait-for-event paid; echo; rowq step --backoff 1d..1d event-2 -- ./did event-2 ','2020-01-15 12:01:10.687552'),
(19,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d timeout-1 -- ./did timeout-1 ; rowq job wait-for-event never --timeout 1d; echo $?; rowq step --backoff 1d..1d timeout-2 -- ./did timeout-2 ','2020-01-15 12:01:11.285712'),
(20,'shell',NULL,NULL,0,'2020-01-16 02:05:50.133877',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"step-retry-2\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:01:12.347218Z\", \"worker\": \"host:5745\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','rowq step --backoff 1d..1d step-retry-1 -- ./did step-retry-1 ; rowq step --backoff 1d..1d step-retry-2 -- ./did step-retry-2 old','2020-01-15 12:01:11.914507'),
(21,'shell',NULL,NULL,0,'2020-01-16 02:26:04.546338',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"all/member-2 old\\\" failed: exit status 1\", \"time\": \"2020-01-15 12:01:12.967757Z\", \"worker\": \"host:5779\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','printf \'member-1\\nmember-2 old\\n\' | rowq step --each --backoff 1d..1d all -- sh -c \'./did $0\' ','2020-01-15 12:01:12.509590'),
(22,'shell',NULL,NULL,0,'2020-01-15 12:01:13.067514',2,NULL,NULL,NULL,'2020-01-15 12:01:13.329694',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo early','2020-01-15 12:01:13.067514'),
(23,'shell',NULL,NULL,0,'2020-01-16 12:01:13.454235',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"group\":\"closed\"}}','echo late','2020-01-15 12:01:13.454454'),
(24,'shell',NULL,NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"after\":true}}','rowq job parents --raw','2020-01-15 12:01:13.673483'),
(25,'paused',NULL,NULL,0,'2020-01-15 12:01:14.643521',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','echo resumed','2020-01-15 12:01:14.643521'),
(26,'python','tasks.order',NULL,0,'2020-01-15 12:01:16.039562',2,NULL,NULL,NULL,'2020-01-15 12:01:18.263167',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"python-done\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":false}','2020-01-15 12:01:16.039562'),
(27,'python','tasks.order',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{\"name\":\"python-sleep\",\"amount\":\"12.50\",\"at\":\"2019-05-04T03:02:01Z\",\"naps\":true}','2020-01-15 12:01:16.040987'),
(28,'python','tasks.echo',NULL,0,'2020-01-16 12:01:16.041851',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"tenant\":\"zoë\",\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"a\\\\b \'c\' 🙂\"}','2020-01-15 12:01:16.041937'),
(29,'python','tasks.echo',NULL,0,'2118-08-09 12:01:16.064003',1,NULL,0x7461736B732E6563686F3A70,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"unique\"}','2020-01-15 12:01:16.064072'),
(30,'python','tasks.approve',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:01:16.071643'),
(31,'python','tasks.ship',NULL,0,'2020-01-16 09:32:09.810957',1,NULL,NULL,NULL,NULL,NULL,'[{\"attempt\": 1, \"message\": \"step \\\"ship\\\" failed with OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 27, in did\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: python-ship has failed\\n\", \"time\": \"2020-01-15 12:01:18.366558Z\", \"worker\": \"host:6017\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:01:16.072583'),
(32,'python','tasks.saga',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:01:16.073276'),
(33,'python','tasks.parent',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{}','2020-01-15 12:01:16.073967'),
(34,'python','tasks.fragile',NULL,0,'2020-01-15 12:01:16.079916',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:18.680983','[{\"attempt\": 1, \"message\": \"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\", \"time\": \"2020-01-15 12:01:18.671731Z\", \"worker\": \"host:6017\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"old\"}','2020-01-15 12:01:16.079916'),
(35,'python','tasks.fragile',NULL,0,'2020-01-16 12:01:16.080627',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"name\":\"new\"}','2020-01-15 12:01:16.080702'),
(36,'django','shop.tasks.welcome',NULL,0,'2020-01-15 12:01:16.131100',2,NULL,NULL,NULL,'2020-01-15 12:01:19.341159',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"ada\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:16.082819+00:00\"}','2020-01-15 12:01:16.131100'),
(37,'django','shop.tasks.refuse',NULL,0,'2020-01-15 12:01:16.145031',1,NULL,NULL,NULL,NULL,'2020-01-15 12:01:19.347701','[{\"attempt\": 1, \"message\": \"the task raised ValueError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/shop/tasks.py\\\", line 19, in refuse\\n    raise ValueError(f\\\"not {name}\\\")\\nValueError: not eve\\n\", \"time\": \"2020-01-15 12:01:19.346814Z\", \"worker\": \"host:6018\"}]','{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"eve\"],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:16.144257+00:00\"}','2020-01-15 12:01:16.145031'),
(38,'django','shop.tasks.welcome',NULL,0,'2020-01-16 12:01:15.679671',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"bob\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:01:15.679671+00:00\",\"enqueued_at\":\"2020-01-15T12:01:16.158537+00:00\"}','2020-01-15 12:01:16.163624'),
(39,'django','shop.tasks.clean',NULL,0,'2020-01-16 12:01:15.679671',1,NULL,0x73686F702E7461736B732E636C65616E3A612E6F7267,0,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"args\":[\"a.org\"],\"kwargs\":{},\"priority\":0,\"run_after\":\"2020-01-16T12:01:15.679671+00:00\",\"enqueued_at\":\"2020-01-15T12:01:16.167679+00:00\"}','2020-01-15 12:01:16.185784'),
(40,'django','shop.tasks.remind',NULL,0,'2200-01-01 00:00:00.000000',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000,\"journal\":true,\"table\":\"rowq_jobs\"}}','{\"args\":[],\"kwargs\":{},\"priority\":0,\"run_after\":null,\"enqueued_at\":\"2020-01-15T12:01:16.188862+00:00\"}','2020-01-15 12:01:16.192000'),
(41,'python','tasks.echo',NULL,0,'2020-01-15 12:01:18.551492',2,NULL,NULL,NULL,'2020-01-15 12:01:18.746305',NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"early\"}','2020-01-15 12:01:18.551492'),
(42,'python','tasks.echo',NULL,0,'2020-01-16 12:01:18.525350',1,NULL,NULL,NULL,NULL,NULL,NULL,'{\"rowq_workflow\":{\"keep_ms\":3110400000000}}','{\"text\":\"late\"}','2020-01-15 12:01:18.551772'),
(43,'python','rowq.on_death:tasks.fragile',NULL,0,'2020-01-15 12:01:18.692955',2,NULL,NULL,NULL,'2020-01-15 12:01:18.777059',NULL,NULL,'{\"rowq_death\":{\"id\":34,\"kind\":\"tasks.fragile\",\"queue\":\"python\",\"state\":\"dead\",\"attempt\":1,\"error\":\"the task raised OSError: Traceback (most recent call last):\\n  File \\\"/srv/mariadb/tasks.py\\\", line 90, in fragile\\n    raise OSError(f\\\"{name} has failed\\\")\\nOSError: old has failed\\n\"}}','{\"name\":\"old\"}','2020-01-15 12:01:18.692955');
CREATE TABLE `rowq_limit_usage` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `key_hash` bigint(20) NOT NULL,
  `version` bigint(20) NOT NULL,
  `refilled_us` bigint(20) NOT NULL,
  `shares` text NOT NULL,
  `expires_us` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`queue`,`key_hash`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_limit_usage` VALUES
('rowq_jobs','python',0,2445552608367120865,0,'',0);
CREATE TABLE `rowq_limits` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `per_partition_key` int(11) NOT NULL,
  `concurrency` bigint(20) DEFAULT NULL,
  `rate_jobs` bigint(20) DEFAULT NULL,
  `rate_period_ms` bigint(20) DEFAULT NULL,
  `burst` bigint(20) DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `changed_ms` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`queue`,`per_partition_key`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_limits` VALUES
('rowq_jobs','python',0,50,NULL,NULL,NULL,'2be6cc2297f03bd',1579089677932),
('rowq_jobs','shell',0,40,500,1000,600,NULL,1579089675016),
('rowq_jobs','tenants',1,2,NULL,NULL,NULL,NULL,1579089675164);
CREATE TABLE `rowq_maintenance_leases` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `profile` text NOT NULL,
  `renewed_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_migrations` (
  `schema_version` int(11) NOT NULL,
  `applied_at` datetime NOT NULL DEFAULT utc_timestamp(),
  `compatible_since` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`schema_version`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_migrations` VALUES
(1,'2020-01-15 12:00:59',1);
CREATE TABLE `rowq_pauses` (
  `table_name` varchar(64) NOT NULL,
  `queue` varchar(255) NOT NULL,
  `changed_ms` bigint(20) NOT NULL,
  `is_paused` int(11) NOT NULL DEFAULT 1,
  PRIMARY KEY (`table_name`,`queue`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_pauses` VALUES
('rowq_jobs','paused',1579089674441,1),
('rowq_jobs','resumed',1579089674910,0);
CREATE TABLE `rowq_promises` (
  `table_name` varchar(64) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `name` varbinary(300) NOT NULL,
  `state` int(11) NOT NULL,
  `value` mediumblob DEFAULT NULL,
  `changed_us` bigint(20) NOT NULL,
  `keep_ms` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `job_group` varbinary(300) DEFAULT NULL,
  `queue` text DEFAULT NULL,
  `kind` text DEFAULT NULL,
  `dead_letter` text DEFAULT NULL,
  `incarnation` text DEFAULT NULL,
  `value_error` text DEFAULT NULL,
  `has_fixed_end` int(11) DEFAULT NULL,
  `call_type` text DEFAULT NULL,
  `call_name` text DEFAULT NULL,
  `call_key` text DEFAULT NULL,
  `call_use` bigint(20) DEFAULT NULL,
  `failed_attempts` bigint(20) DEFAULT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  PRIMARY KEY (`owner`,`name`,`table_name`),
  KEY `rowq_promises_job_group` (`job_group`,`state`,`ordinal`),
  KEY `rowq_promises_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_promises` VALUES
('rowq_jobs',0x6576656E743A6F70656E6564,'',1,0x73656E74206265666F7265,1579089668490987,604800000,1579694468490987,1579089668490988766,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A636C6F736564,'',1,NULL,1579089673537059,86400000,1579176073537060,1579089673071890401,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x67726F75703A6F70656E,'',0,NULL,1579089673817396,86400000,1579176073817398,1579089673817399760,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A31,'',1,0x6F6C6420646F6E650A,1579089662131611,3110400000000,4689489662131611,1579089661644068791,NULL,'shell',NULL,NULL,'549370e085be2c97',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3130,'',3,0x65786974207374617475732031,1579089666732058,3110400000000,4689489666732058,1579089666151640679,NULL,'shell',NULL,'handled','385399b2ee90a1f9',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3131,'',0,NULL,1579089666991946,3110400000000,1579176066991946,1579089666991957277,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3132,'',0,NULL,1579089667626645,3110400000000,1579176067626645,1579089667626656685,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3133,'',1,0x77696E646F770A,1579089668216017,3110400000000,4689489668216017,1579089667851804094,NULL,'shell',NULL,NULL,'a950e106f41dd37',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3134,'',0,NULL,1579089668679961,3110400000000,1579176068679961,1579089668679986560,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3135,'',0,NULL,1579089668823906,3110400000000,1579176068823906,1579089668823928723,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3136,'',0,NULL,1579089669543957,3110400000000,1579176069543957,1579089669543970496,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3137,'',0,NULL,1579089670101655,3110400000000,1579176070101655,1579089670101667526,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3138,'',0,NULL,1579089670687910,3110400000000,1579176070687910,1579089670687926508,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3139,'',0,NULL,1579089671287575,3110400000000,1579176071287575,1579089671287592659,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('letters',0x6A6F623A32,'',1,'',1579089674305452,3600000,1579093274305452,1579089674139606682,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A32,'',3,0x65786974207374617475732031,1579089662950492,3110400000000,4689489662950492,1579089662335624804,NULL,'shell',NULL,NULL,'194b351125005f92',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3230,'',0,NULL,1579089671923624,3110400000000,1579176071923624,1579089671923642236,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3231,'',0,NULL,1579089672509902,3110400000000,1579176072509902,1579089672509914621,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3232,'',1,0x6561726C790A,1579089673329482,3110400000000,4689489673329482,1579089673072627598,0x636C6F736564,'shell',NULL,NULL,'2a1437c84a7b2b01',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3233,'',0,NULL,1579089673455471,3110400000000,1579176073455471,1579089673455482655,0x636C6F736564,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3234,'',0,NULL,1579089673674869,3110400000000,1579176073674869,1579089673674880159,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3235,'',0,NULL,1579089674643824,3110400000000,1579176074643824,1579089674643835751,NULL,'paused',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3236,'',1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089678262928,3110400000000,4689489678262928,1579089676039871643,NULL,'python','tasks.order',NULL,'7c38b39608de806',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3237,'',0,NULL,1579089676041117,3110400000000,1579176076041117,1579089676041127123,NULL,'python','tasks.order',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3238,'',0,NULL,1579089676042251,3110400000000,1579176076042251,1579089676042260279,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3239,'',0,NULL,1579089676064241,3110400000000,1579176076064241,1579089676064253928,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A33,'',3,0x69747320706172656E74206A6F6220322069732064656164,1579089662975685,3110400000000,4689489662975685,1579089662516928437,NULL,'shell',NULL,NULL,'443da445e8bb772f',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3330,'',0,NULL,1579089676071824,3110400000000,1579176076071824,1579089676071836082,NULL,'python','tasks.approve',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3331,'',0,NULL,1579089676072690,3110400000000,1579176076072690,1579089676072698660,NULL,'python','tasks.ship',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3332,'',0,NULL,1579089676073390,3110400000000,1579176076073390,1579089676073399328,NULL,'python','tasks.saga',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3333,'',0,NULL,1579089676074047,3110400000000,1579176076074047,1579089676074055167,NULL,'python','tasks.parent',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3334,'',3,0x746865207461736B20726169736564204F534572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652039302C20696E2066726167696C650A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A206F6C6420686173206661696C65640A,1579089678672130,3110400000000,4689489678672130,1579089676080058397,NULL,'python','tasks.fragile',NULL,'6c3e85ae1cb5fa6c',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3335,'',0,NULL,1579089676082200,3110400000000,1579176076082200,1579089676082209495,NULL,'python','tasks.fragile',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3336,'',1,0x7B2261726773223A5B22616461225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C2C22656E7175657565645F6174223A22323032302D30312D31355431323A30313A31362E3038323831392B30303A3030222C22737461727465645F6174223A22323032302D30312D31355431323A30313A31392E3333343338362B30303A3030222C226B696E64223A2273686F702E7461736B732E77656C636F6D65222C227175657565223A22646A616E676F222C22617474656D707473223A312C226C6173745F617474656D707465645F6174223A22323032302D30312D31355431323A30313A31392E3333343338362B30303A3030222C22776F726B6572223A22686F73743A36313633222C22726F77715F76616C7565223A2257656C636F6D652C20616461222C2266696E69736865645F6174223A22323032302D30312D31355431323A30313A31392E3333383934362B30303A3030227D,1579089679339815,3110400000000,4689489679339815,1579089676131625952,NULL,'django','shop.tasks.welcome',NULL,'5a718c523a873efb',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3337,'',3,0x746865207461736B207261697365642056616C75654572726F723A2054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F73686F702F7461736B732E7079222C206C696E652031392C20696E207265667573650A2020202072616973652056616C75654572726F722866226E6F74207B6E616D657D22290A56616C75654572726F723A206E6F74206576650A,1579089679347055,3110400000000,4689489679347055,1579089676147884205,NULL,'django','shop.tasks.refuse',NULL,'3ce5e5f2e0c031a8',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3338,'',0,NULL,1579089676163913,3110400000000,1579176076163913,1579089676163925977,NULL,'django','shop.tasks.welcome',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3339,'',0,NULL,1579089676186054,3110400000000,1579176076186054,1579089676186064393,NULL,'django','shop.tasks.clean',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A34,'',6,0x65787069726564206265666F72652069742073746172746564,1579089663492092,3110400000000,4689489663492092,1579089663173752201,NULL,'shell',NULL,NULL,'7f0ef6e58d9c4bc7',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3430,'',0,NULL,1579089676192198,3110400000000,1579176076192198,1579089676192208658,NULL,'django','shop.tasks.remind',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3431,'',1,0x5B226561726C79222C6E756C6C5D,1579089678740763,3110400000000,4689489678740763,1579089678551896292,NULL,'python','tasks.echo',NULL,'20f0c262476955d6',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A3432,'',0,NULL,1579089678551914,3110400000000,1579176078551914,1579089678551918032,NULL,'python','tasks.echo',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A35,'',4,0x63616E63656C6C656420627920616E206F70657261746F72,1579089663978066,3110400000000,4689489663978066,1579089663854846014,NULL,'shell',NULL,NULL,'311032602fe6cefb',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A36,'',0,NULL,1579089664232197,3110400000000,1579176064232197,1579089664232221557,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A37,'',0,NULL,1579089664512103,3110400000000,1579176064512103,1579089664512122371,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A38,'',0,NULL,1579089664687891,3110400000000,1579176064687891,1579089664687911028,NULL,'shell',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x6A6F623A39,'',3,0x65786974207374617475732031,1579089665944020,3110400000000,4689489665944020,1579089665429976910,NULL,'shell',NULL,'failed','69714b9da523a8ae',NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x7369676E616C3A6561726C790A36,0x373863663462626132653734346335623A6D303A30313666613931342D313939342D373464382D393662652D376137623066346438353634,1,0x756E72656164,1579089664404303,0,1579694464404304,1579089664404282568,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x353439333730653038356265326339373A6A303A,1,0x6F6C6420646F6E650A,1579089662127682,0,1579093262127682,1579089662127570994,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','done',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A31,0x656E64,1,NULL,1579089662131714,0,1579093262131714,1579089662131709669,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3130,0x333835333939623265653930613166393A64303A,1,0x68616E646C6564,1579089666732145,0,1579093266732145,1579089666719645717,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3130,0x333835333939623265653930613166393A6A303A,1,0x6F6C642068616E646C65640A,1579089666719757,0,1579093266719757,1579089666719645716,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','handled',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3131,0x326264386363646131653966313736313A6A303A,1,0x6F6C642072756E6E696E670A,1579089667455943,0,1579093267455943,1579089667455841289,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','running',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x356364663865306364333132323131663A6A303A,1,0x6F6C6420736C6565702D310A,1579089669317101,0,1579093269317101,1579089669317022300,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3135,0x356364663865306364333132323131663A6A313A,1,NULL,1579089669375702,0,1579093269375702,1579089669375656724,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176069375623),
('rowq_jobs',0x73746570733A3136,0x64306338343363626336666161313A6A303A,1,0x6F6C64206C6F6E672D736C6565702D310A,1579089669931923,0,1579093269931923,1579089669931815262,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','long-sleep-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3136,0x64306338343363626336666161313A6A313A,1,NULL,1579089669975833,0,1579093269975833,1579089669975792991,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,4689489669975756),
('rowq_jobs',0x73746570733A3137,0x3162376438373231636562303831343A6A303A,1,0x6F6C64207369676E616C2D310A,1579089670439651,0,1579093270439651,1579089670439548962,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','signal-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3137,0x3162376438373231636562303831343A6A313A,0,NULL,1579089670478569,0,1579093270478569,1579089670478539360,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x333761396634643631323539653836303A6A303A,1,0x6F6C64206576656E742D310A,1579089671084140,0,1579093271084140,1579089671084064126,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','event-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3138,0x333761396634643631323539653836303A6A313A,0,NULL,1579089671142608,0,1579093271142608,1579089671142576783,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','paid',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x353935383062383832306264313866373A6A303A,1,0x6F6C642074696D656F75742D310A,1579089671693466,0,1579093271693466,1579089671693366687,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','timeout-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3139,0x353935383062383832306264313866373A6A313A,0,NULL,1579089671754717,0,1579093271754717,1579089671754685847,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'e','never',NULL,1,NULL,1579176071753082),
('rowq_jobs',0x73746570733A32,0x313934623335313132353030356639323A6A303A,1,0x6F6C6420646561640A,1579089662938699,0,1579093262938699,1579089662938572288,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','dead',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x6636613733653535623364646433313A6A303A,1,0x6F6C6420737465702D72657472792D310A,1579089672267646,0,1579093272267646,1579089672267548538,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-1',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3230,0x6636613733653535623364646433313A6A313A,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C6420737465702D72657472792D325C6E222C22737461747573223A317D00,1579089672335631,0,1579093272335631,1579089672335591788,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','step-retry-2',NULL,1,1,1579140350130329),
('rowq_jobs',0x73746570733A3231,0x366536643839363936376234393666623A6A303A,1,0x6D656D6265722D31006D656D6265722D32206F6C6400,1579089672929585,0,1579093272929585,1579089672929559335,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x366536643839363936376234393666623A6A303A6D656D6265722D31,1,0x6F6C64206D656D6265722D310A,1579089672938094,0,1579093272938094,1579089672938043921,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3231,0x366536643839363936376234393666623A6A303A6D656D6265722D32206F6C64,0,0x65786974207374617475732031006572726F72007B226F7574707574223A226F6C64206D656D6265722D325C6E222C22737461747573223A317D00,1579089672943596,0,1579093272943596,1579089672943566276,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'p','all',NULL,1,1,1579141564526132),
('rowq_jobs',0x73746570733A3236,0x3763333862333936303864653830363A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D646F6E65222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089678260695,0,1579093278260695,1579089678260612720,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3236,0x656E64,1,NULL,1579089678262983,0,1579093278262983,1579089678262980892,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3237,0x316336666661303336383434353736383A6A303A,1,0x7B226E6F7465223A226F6C6420707974686F6E2D736C656570222C22616D6F756E74223A2231322E3530222C226174223A22323031392D30352D30345430333A30323A30315A227D,1579089678285358,0,1579093278285358,1579089678285207794,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pay',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3237,0x316336666661303336383434353736383A6A313A,1,NULL,1579089678288024,0,1579093278288024,1579089678287997587,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176078287972),
('rowq_jobs',0x73746570733A3330,0x356264303031636439626234613766653A6A303A,1,0x226F6C6420707974686F6E2D61736B22,1579089678322412,0,1579093278322412,1579089678322332744,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ask',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3330,0x356264303031636439626234613766653A6A313A,0,NULL,1579089678332856,0,1579093278332856,1579089678332823307,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'m','go',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3331,0x346634326431643166666636323564353A6A303A,1,0x226F6C6420707974686F6E2D7061636B22,1579089678356056,0,1579093278356056,1579089678355973144,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','pack',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3331,0x346634326431643166666636323564353A6A313A,0,0x707974686F6E2D7368697020686173206661696C6564004F534572726F72006E756C6C0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652032372C20696E206469640A202020207261697365204F534572726F722866227B6E616D657D20686173206661696C656422290A4F534572726F723A20707974686F6E2D7368697020686173206661696C65640A,1579089678364542,0,1579093278364542,1579089678364505488,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','ship',NULL,1,1,1579167129810442),
('rowq_jobs',0x73746570733A3332,0x333735343631326265663263623439613A6A303A,3,0x6F6C6420707974686F6E2D636861726765006465636C696E6564007B22636F6465223A35317D0054726163656261636B20286D6F737420726563656E742063616C6C206C617374293A0A202046696C6520222F7372762F6D6172696164622F7461736B732E7079222C206C696E652033362C20696E206465636C696E650A20202020726169736520726F77712E537465704661696C656428226465636C696E6564222C20646964286E616D65292C207B22636F6465223A2035317D290A726F77712E537465704661696C65643A206465636C696E65643A206F6C6420707974686F6E2D6368617267650A,1579089678404468,0,1579093278404468,1579089678404385322,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','charge',NULL,1,1,NULL),
('rowq_jobs',0x73746570733A3332,0x333735343631326265663263623439613A6A313A,1,NULL,1579089678415873,0,1579093278415873,1579089678415838024,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176078415808),
('rowq_jobs',0x73746570733A3333,0x373733386165313638633361356535653A6A303A,1,0x5B34312C34325D,1579089678553401,0,1579093278553401,1579089678553329004,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','push',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3333,0x373733386165313638633361356535653A6A313A,0,NULL,1579089678631556,0,1579093278631556,1579089678631373179,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'a','41,42',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3430,0x3964373036666333336661396266373A6A303A,1,0x226F6C6420646A616E676F2D666972737422,1579089679470509,0,1579093279470509,1579089679470437094,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','first',NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A3430,0x3964373036666333336661396266373A6A313A,1,NULL,1579089679471552,0,1579093279471552,1579089679471530267,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'z','nap',NULL,1,NULL,1579176079471509),
('rowq_jobs',0x73746570733A39,0x363937313462396461353233613861653A64303A,1,0x6661696C6564,1579089665944107,0,1579093265944107,1579089665935579076,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s',NULL,NULL,1,NULL,NULL),
('rowq_jobs',0x73746570733A39,0x363937313462396461353233613861653A6A303A,1,0x6F6C64206D6F7665640A,1579089665935702,0,1579093265935702,1579089665935579075,NULL,NULL,NULL,NULL,NULL,NULL,NULL,'s','moved',NULL,1,NULL,NULL);
CREATE TABLE `rowq_schedules` (
  `table_name` varchar(64) NOT NULL,
  `name` varchar(200) NOT NULL,
  `revision` bigint(20) NOT NULL,
  `next_ms` bigint(20) DEFAULT NULL,
  `definition` text NOT NULL,
  `payload` mediumblob NOT NULL,
  `last_ms` bigint(20) DEFAULT NULL,
  `last_job` text DEFAULT NULL,
  `skipped_ms` bigint(20) DEFAULT NULL,
  `error` text DEFAULT NULL,
  `progress` text DEFAULT NULL,
  `declaration` text DEFAULT NULL,
  `is_retired` int(11) NOT NULL DEFAULT 0,
  PRIMARY KEY (`table_name`,`name`),
  KEY `rowq_schedules_next` (`table_name`,`next_ms`,`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_schedules` VALUES
('rowq_jobs','django-yearly',1579089679205000,1609480800000,'{\"cron\":\"@yearly\",\"kind\":\"shop.tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"priority\":0,\"queue\":\"django\",\"time_zone\":\"America/Chicago\"}',0x7B2261726773223A5B22646A616E676F2D796561726C79225D2C226B7761726773223A7B7D2C227072696F72697479223A302C2272756E5F6166746572223A6E756C6C7D,NULL,NULL,NULL,NULL,NULL,'1749220d0876ab0b',0),
('rowq_jobs','paused',1579089675468001,NULL,'{\"every_ms\":3600000,\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"UTC\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,'0 0 0 0 1579093200000 1579093200000 1579093200000',NULL,0),
('rowq_jobs','python-yearly',1579089677939000,1609459200000,'{\"cron\":\"@yearly\",\"kind\":\"tasks.report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"python\",\"time_zone\":\"UTC\"}',0x7B227469746C65223A22707974686F6E2D796561726C79227D,NULL,NULL,NULL,NULL,NULL,'5f59ae923355cd6e',0),
('rowq_jobs','yearly',1579089675375000,1583049600000,'{\"cron\":\"0 9 1 3 *\",\"headers\":{\"a\":\"b\"},\"kind\":\"report\",\"max_missed\":100,\"missed\":\"one\",\"overlap\":\"allow\",\"queue\":\"shell\",\"time_zone\":\"Europe/Berlin\"}',0x2E2F646964202224524F57515F5343484544554C452D24524F57515F4B494E4422,NULL,NULL,NULL,NULL,NULL,NULL,0);
CREATE TABLE `rowq_sweeps` (
  `table_name` varchar(64) NOT NULL,
  `swept_us` bigint(20) NOT NULL,
  `next_version` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_sweeps` VALUES
('rowq_jobs',1579089678580277,9223372036854775807);
CREATE TABLE `rowq_tables` (
  `table_name` varchar(64) NOT NULL,
  `claim` text NOT NULL,
  `lock_key` text DEFAULT NULL,
  `job_order` text DEFAULT NULL,
  PRIMARY KEY (`table_name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_tables` VALUES
('rowq_jobs','lease',NULL,NULL);
CREATE TABLE `rowq_unique_windows` (
  `table_name` varchar(64) NOT NULL,
  `queue` varbinary(255) NOT NULL,
  `unique_key` varbinary(255) NOT NULL,
  `job_id` varbinary(767) DEFAULT NULL,
  `end_us` bigint(20) NOT NULL DEFAULT 0,
  PRIMARY KEY (`unique_key`,`queue`,`table_name`),
  KEY `rowq_unique_windows_end_us` (`end_us`),
  KEY `rowq_unique_windows_job_id` (`job_id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_unique_windows` VALUES
('rowq_jobs',0x7368656C6C,0x77,0x3133,1605009667851748);
CREATE TABLE `rowq_waits` (
  `table_name` varchar(64) NOT NULL,
  `job_id` varbinary(300) NOT NULL,
  `owner` varbinary(300) NOT NULL,
  `relation` int(11) NOT NULL,
  `version` bigint(20) NOT NULL,
  `ordinal` bigint(20) NOT NULL,
  `until_us` bigint(20) DEFAULT NULL,
  `due_us` bigint(20) NOT NULL,
  `check_us` bigint(20) NOT NULL,
  `job_incarnation` text DEFAULT NULL,
  `awaited_incarnation` text DEFAULT NULL,
  PRIMARY KEY (`job_id`,`owner`,`relation`,`table_name`),
  KEY `rowq_waits_owner` (`owner`),
  KEY `rowq_waits_version` (`table_name`,`version`),
  KEY `rowq_waits_check_us` (`table_name`,`check_us`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_waits` VALUES
('rowq_jobs',0x3135,0x736C6565703A6E6170,0,1579089669391661463,0,1579176069375623,0,1579176069375623,'5cdf8e0cd312211f',NULL),
('rowq_jobs',0x3136,0x736C6565703A6E6170,0,1579089669985265426,0,4689489669975756,0,4689489669975756,'d0c843cbc6faa1',NULL),
('rowq_jobs',0x3137,0x7369676E616C3A676F0A3137,0,1579089670492886475,0,NULL,0,253402300799000000,'1b7d8721ceb0814',NULL),
('rowq_jobs',0x3138,0x6576656E743A70616964,0,1579089671156788627,0,NULL,0,253402300799000000,'37a9f4d61259e860',NULL),
('rowq_jobs',0x3139,0x6576656E743A6E65766572,0,1579089671775701609,0,1579176071753082,0,1579176071753082,'59580b8820bd18f7',NULL),
('rowq_jobs',0x3234,0x67726F75703A636C6F736564,1,1579089673674897830,1,NULL,1579089673673032,253402300799000000,NULL,NULL),
('rowq_jobs',0x3237,0x736C6565703A6E6170,0,1579089678300602208,0,1579176078287972,0,1579176078287972,'1c6ffa0368445768',NULL),
('rowq_jobs',0x33,0x6A6F623A32,1,1579089662516949377,1,NULL,1579089662512036,253402300799000000,NULL,'194b351125005f92'),
('rowq_jobs',0x3330,0x7369676E616C3A676F0A3330,0,1579089678338164233,0,NULL,0,253402300799000000,'5bd001cd9bb4a7fe',NULL),
('rowq_jobs',0x3332,0x736C6565703A6E6170,0,1579089678420773577,0,1579176078415808,0,1579176078415808,'3754612bef2cb49a',NULL),
('rowq_jobs',0x3333,0x6A6F623A3431,0,1579089678644920257,1579089678551896292,NULL,0,253402300799000000,'7738ae168c3a5e5e','20f0c262476955d6'),
('rowq_jobs',0x3333,0x6A6F623A3432,0,1579089678644920257,1579089678551918032,NULL,0,253402300799000000,'7738ae168c3a5e5e','32af09a1710981af'),
('rowq_jobs',0x3430,0x736C6565703A6E6170,0,1579089679483914265,0,1579176079471509,0,1579176079471509,'9d706fc33fa9bf7',NULL),
('rowq_jobs',0x37,0x6A6F623A36,1,1579089664512149133,1,NULL,1579089664501665,253402300799000000,NULL,'78cf4bba2e744c5b');
CREATE TABLE `rowq_wakeups` (
  `table_name` varchar(64) NOT NULL,
  `due_us` bigint(20) NOT NULL,
  `id` varchar(64) NOT NULL,
  `subjects` blob NOT NULL,
  PRIMARY KEY (`table_name`,`due_us`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
CREATE TABLE `rowq_workers` (
  `table_name` varchar(64) NOT NULL,
  `id` varchar(64) NOT NULL,
  `name` text NOT NULL,
  `version` text NOT NULL,
  `status` longtext NOT NULL,
  `heartbeat_ms` bigint(20) NOT NULL,
  PRIMARY KEY (`table_name`,`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
INSERT INTO `rowq_workers` VALUES
('rowq_jobs','016fa914-24d8-79c4-80e2-c9f70a4dd2a7','host:5486','1.0.0-rc.1','{\"age_ms\":24,\"stopping\":false,\"subscriptions\":[{\"busy\":1,\"queue\":\"shell\",\"workers\":1}]}',1579089667319);
